package prewarm_test

import (
	"encoding/binary"
	"encoding/csv"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"
	"unicode/utf8"
)

func namesIn(file, text string) (names []string, err error) {
	all, err := readList(map[string]string{file: text}, file)
	for _, o := range all {
		names = append(names, o.Name)
	}
	return names, err
}

// savedForms returns a text as editors and spreadsheets save it.
func savedForms(text string) []string {
	windows := "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n")
	wide, _ := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune(windows)))
	mac := strings.ReplaceAll(text, "\n", "\r")
	return []string{text, windows, string(wide), gzipped(windows), "\n \n" + text + "\n\n", mac, gzipped(mac + "\r"), mac + "\n"}
}

func TestTablesWithHeadersAndOtherSeparators(t *testing.T) {
	want := []string{"a b+c", "x,y;z\t%20ü"}
	const first, second = "a+b%2Bc", "x%2Cy%3Bz%09%2520%C3%BC"
	const plain = "\"x,y;z\t%20ü\""
	for _, c := range []struct{ files, text string }{ // | stands for each separator
		{"l.csv l.tsv l.txt -", `"bucket"|"key"` + "\n" + `"acme"|"` + first + `"` + "\n" + `"acme"|"` + second + `"`},
		{"l.csv l.txt", "Size|Object Key|bucket_name|is_latest\n" +
			"1.2E+09|" + first + "|acme|TRUE\n1|old|acme|FALSE\n|||\n2|" + second + "|acme|TRUE"},
		{"l.csv l.tsv l.txt", "key|hits\na b+c|3\n" + plain + "|4"},
		{"l.csv l.txt", "sep=|\nkey|size\na b+c|3\n" + plain + "|4"},
		{"l.csv", "|key\n0|a b+c\n1|" + plain},
		{"l.csv", "key|note\na b+c|\n" + plain + "|x"},
		{"l.csv", "bucket|name\nacme|" + first + "\nacme|" + second},
		{"l.csv", "acme|" + first + "\nacme|" + second + "|V1"},
		{"l.csv l.tsv", "Key\na b+c\nx,y;z\t%20ü"},
		{"l.csv l.txt", `"key"` + "\n" + `"a b+c"` + "\n" + plain},
	} {
		for file := range strings.FieldsSeq(c.files) {
			for _, separator := range []string{",", ";", "\t"} {
				for i, text := range savedForms(strings.ReplaceAll(c.text, "|", separator)) {
					if got, err := namesIn(file, text); err != nil || !slices.Equal(got, want) {
						t.Errorf("%s, form %d of %q with %q: %q, %v", file, i, c.text, separator, got, err)
					}
				}
			}
		}
	}
}

func TestKeysThatLookLikeTables(t *testing.T) {
	for _, first := range []string{
		"a,b", "a;b", "a\tb", "acme,a", "key",
		"name,size", "key,value.txt", "key;", `"a","b"`, `"key`, "sep=,",
	} {
		if got, err := namesIn("l.txt", first+"\nc;d"); err != nil || !slices.Equal(got, []string{first, "c;d"}) {
			t.Errorf("%q: %q, %v", first, got, err)
		}
	}
	for _, c := range [][3]string{
		{"l.csv", "acme,key", "key"},
		{"l.csv", "acme,key,", "key"},
		{"l.csv", "acme,a;b", "a;b"},
		{"l.csv", "acme;a,b", "a,b"},
		{"l.csv", "key, size\n a, 1", "a"},
		{"l.tsv", "acme\ta,b", "a,b"},
		{"l.tsv", "a,b+c", "a,b+c"},
	} {
		if got, err := namesIn(c[0], c[1]); err != nil || !slices.Equal(got, c[2:]) {
			t.Errorf("%q: %q, %v", c, got, err)
		}
	}
}

func TestInvalidTables(t *testing.T) {
	for text, problem := range map[string]string{
		"key,size\na,b,1":                       "line 2 has 3 columns, and the header has 2",
		"key;size\n;1":                          "line 2 has a key of 0 bytes",
		"key\n\xff":                             "line 2 has a key that is not UTF-8",
		"\xff\xfek\x00e\x00y\x00\r\x00\x00\xd8": "line 2 has a key that is not UTF-8",
		"bucket,key\nother,a":                   "line 2 is not of the bucket",
		"bucket,key\nacme,a b":                  `for plain keys, use a header with "key" and no "bucket"`,
		"eimer;datei\nacme;a":                   `line 1 is a header with the column "key"`,
		"img/a.jpg\nimg/b.jpg\n":                `line 1 is a header with the column "key"`,
	} {
		if got, err := namesIn("l.csv", text); err == nil || !strings.Contains(err.Error(), problem) || got != nil {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
}

func TestLongListsWithBareCRs(t *testing.T) {
	const rows = 20_000
	for _, c := range []struct{ file, first, row string }{
		{"l.txt", "", "a/b"},
		{"l.csv", "", "acme,a,V1"},
		{"l.csv", "", `"acme","a"`},
		{"l.csv", "key", "a"},
		{"l.tsv", "key\tsize", "a\t1"},
	} {
		rest := strings.Repeat(c.row+"\r", rows)
		if got, err := namesIn(c.file, c.first+"\r"+rest); err != nil || len(got) != rows {
			t.Errorf("%q: got %d keys and %v, want %d", c, len(got), err, rows)
		}
		if got, err := namesIn(c.file, c.first+"\n"+c.row+"\r\n"+rest); err != nil || len(got) != rows+1 {
			t.Errorf("%q with mixed line ends: got %d keys and %v, want %d", c, len(got), err, rows+1)
		}
	}
}

// Any key that a program writes into a table is read exactly, and no text makes the reader panic.
func FuzzTables(f *testing.F) {
	for _, seed := range []string{"a", "key", `a,"b";c`, "\ta", "a\rb", "sep=;\nkey;size\n", "bucket,key\nacme,%"} {
		f.Add(seed, uint8(len(seed)))
	}
	f.Fuzz(func(t *testing.T, key string, choice uint8) {
		for _, file := range []string{"l.csv", "l.tsv", "l.txt"} {
			_, _ = namesIn(file, key)
		}
		if key == "" || len(key) > 1024 || !utf8.ValidString(key) || strings.TrimRight(key, " \t") != key || strings.Contains(key, "\r\n") {
			return
		}
		var text strings.Builder
		w := csv.NewWriter(&text)
		w.Comma = rune(",;\t"[choice%3])
		_ = w.WriteAll([][]string{{"key", "size"}, {key, "1"}})
		if got, err := namesIn("l.csv", text.String()); err != nil || !slices.Equal(got, []string{key}) {
			t.Fatalf("%q: %q, %v", &text, got, err)
		}
	})
}
