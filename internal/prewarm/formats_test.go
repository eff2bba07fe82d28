package prewarm_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"io/fs"
	"reflect"
	"strings"
	"testing"

	"rookery/internal/object"
	"rookery/internal/prewarm"
)

// readList reads a list from files, with the source bucket "acme".
func readList(files map[string]string, name string) (all []object.Listed, err error) {
	r := prewarm.ListReader{
		Open: func(name string) (io.ReadCloser, error) {
			text, ok := files[name]
			if !ok {
				return nil, fs.ErrNotExist
			}
			return io.NopCloser(strings.NewReader(text)), nil
		},
		IsSource: func(bucket string) bool { return bucket == "acme" },
		Add:      func(o object.Listed) error { all = append(all, o); return nil },
	}
	return all, r.Read(context.Background(), name)
}

func gzipped(text string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, _ = io.WriteString(w, text) // a buffer accepts everything
	_ = w.Close()
	return b.String()
}

// manifestOf returns the manifest.json of an inventory as S3 writes it.
func manifestOf(bucket, format, schema string, files ...string) string {
	var list []string
	for _, file := range files {
		list = append(list, fmt.Sprintf(`{"key": %q, "size": 2147, "MD5checksum": "f11166069f1990abeb9c97ace9cdfabc"}`, file))
	}
	return fmt.Sprintf(`{"sourceBucket": %q, "destinationBucket": "arn:aws:s3:::lists", `+
		`"version": "2016-11-30", "creationTimestamp": "1514944800000",
 "fileFormat": %q, "fileSchema": %q, "files": [%s]}`, bucket, format, schema, strings.Join(list, ", "))
}

const versions = "Bucket, Key, VersionId, IsLatest, IsDeleteMarker, Size, StorageClass"

func TestListFormats(t *testing.T) {
	unsized := []object.Listed{{Name: "a b+c%2F/ü", Size: -1}, {Name: `x,"y`, Size: -1}}
	batch := "acme,a+b%2Bc%252F/%C3%BC\nacme,x%2C%22y\n"
	files := map[string]string{
		"keys.txt":      "a b+c%2F/ü\n" + `x,"y`,
		"keys.txt.gz":   gzipped("a b+c%2F/ü\r\n\r\n" + `x,"y`),
		"batch.csv":     batch,
		"Batch.CSV.gz":  gzipped("\ufeff\r\n" + strings.ReplaceAll(batch, "\n", "\r\n \r\n\r\n")),
		"versions.csv":  `"acme","a%20b%2Bc%252F%2F%C3%BC","V1"` + "\n" + `acme,x%2C%22y,`,
		"manifest.json": "\ufeff" + manifestOf("acme", "CSV", versions, "data/1.csv.gz", "data/2.csv.gz"),
		"data/1.csv.gz": gzipped(
			`"acme","a","V2","true","false","10","STANDARD"` + "\n" + `"acme","a","V1","false","false","20","STANDARD"` + "\n"),
		"data/2.csv.gz": gzipped(`"acme","b","V3","true","true","",""` + "\n" + `"acme","b+c","V4","true","false","0","STANDARD"` + "\n"),
		"small.json":    manifestOf("acme", "CSV", "Bucket, Key", "data/1.csv.gz"),
	}
	for name, want := range map[string][]object.Listed{
		"keys.txt": unsized, "keys.txt.gz": unsized, "batch.csv": unsized, "Batch.CSV.gz": unsized, "versions.csv": unsized,
		"manifest.json": {{Name: "a", Size: 10}, {Name: "b c"}},
		"small.json":    {{Name: "a", Size: -1}, {Name: "a", Size: -1}},
	} {
		if got, err := readList(files, name); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, %v; want %+v", name, got, err, want)
		}
	}
}

// Inventories have the keys of the whole bucket at S3, and of their own files.
func TestListsOfAnS3BucketWithPrefixes(t *testing.T) {
	files := map[string]string{
		"manifest.json": manifestOf("acme", "CSV", "Bucket, Key, Size", "lists/data/1.csv"),
		"data/1.csv":    "acme,team-a%2F,0\nacme,team-a%2Fx,1\nacme,team-b%2Fx,2\nacme,x,3\n",
		"far.json":      manifestOf("acme", "CSV", "Bucket, Key, Size", "secrets/1.csv"),
	}
	var all []object.Listed
	r := prewarm.ListReader{
		Open:     func(name string) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(files[name])), nil },
		IsSource: func(bucket string) bool { return bucket == "acme" },
		Source:   object.View{Prefix: "team-a/"}, Files: object.View{Prefix: "lists/"},
		Add: func(o object.Listed) error { all = append(all, o); return nil },
	}
	if err := r.Read(t.Context(), "manifest.json"); err != nil || !reflect.DeepEqual(all, []object.Listed{{Name: "x", Size: 1}}) {
		t.Errorf("%+v %v", all, err)
	}
	if err := r.Read(t.Context(), "far.json"); err == nil || !strings.Contains(err.Error(), "does not show this file") {
		t.Error(err)
	}
}

func TestKeyListOfAnS3BucketWithAPrefix(t *testing.T) {
	for _, c := range []struct {
		keys []string
		want int64
	}{{[]string{"team-a/x", "team-b/x", "team-a/y", "team-a/"}, 2}, {[]string{"team-b/x"}, 0}} {
		list, err := prewarm.NewList(t.TempDir(), "id")
		if err != nil {
			t.Fatal(err)
		}
		for _, key := range c.keys {
			if err := list.Add(key); err != nil {
				t.Fatal(err)
			}
		}
		if err := list.ShownBy(&object.View{Prefix: "team-a/"}); (err == nil) != (c.want > 0) || list.Objects() != c.want {
			t.Errorf("%q: %d objects, %v", c.keys, list.Objects(), err)
		}
		list.Drop()
	}
}

func TestInvalidLists(t *testing.T) {
	for problem, text := range map[string]string{
		"line 2 is not of the bucket":              "acme,a\nother,b",
		"line 1 has no bucket and key":             "a/b.jpg",
		"line 3 has a key that is not URL-encoded": "acme,a\n\nacme,b%zz",
		"line 1 has a key that is not URL-encoded": "acme,a b",
		"line 1 has a key that is not UTF-8":       "acme,%ff",
		"line 2 has a key of 0 bytes":              "acme,a\nacme,",
		"line 1 has a key of 1025 bytes":           "acme," + strings.Repeat("x", 1025),
		"line 2 is too long":                       "acme,a\nacme,\"" + strings.Repeat("x\n", 1<<20),
		`parse error on line 2`:                    "acme,a\nacme,\"b\"c",
	} {
		if got, err := readList(map[string]string{"list.csv": text}, "list.csv"); err == nil ||
			!strings.Contains(err.Error(), problem) || len(got) > 1 {
			t.Errorf("%.30q: %+v, %v; want %s", text, got, err, problem)
		}
	}
	for problem, text := range map[string]string{
		"the files of the inventory are Parquet: ": manifestOf("acme", "Parquet",
			"message s3.inventory { required binary bucket (STRING); }", "x.parquet"),
		"the files of the inventory are ORC: ":    manifestOf("acme", "ORC", "struct<bucket:string,key:string>", "x.orc"),
		`of the bucket "other"`:                   manifestOf("other", "CSV", versions),
		"Bucket and Key":                          manifestOf("acme", "CSV", "Bucket, Size"),
		"nosuch.csv.gz: file does not exist":      manifestOf("acme", "CSV", versions, "nosuch.csv.gz"),
		"list.csv.gz: line 1 has an invalid size": manifestOf("acme", "CSV", "Bucket, Key, Size", "list.csv.gz"),
		"not the manifest of an S3 Inventory":     `["a", "b"]`,
		"not the manifest of an S3 Inventory: ":   `{}`,
	} {
		if got, err := readList(map[string]string{"m.json": text, "list.csv.gz": gzipped("acme,a,-1")}, "m.json"); err == nil ||
			!strings.Contains(err.Error(), problem) || len(got) > 0 {
			t.Errorf("%.30q: %+v, %v; want %s", text, got, err, problem)
		}
	}
	for _, name := range []string{"x.parquet", "x.orc"} {
		if _, err := readList(map[string]string{name: "PAR1"}, name); err == nil || !strings.Contains(err.Error(), "choose CSV") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
