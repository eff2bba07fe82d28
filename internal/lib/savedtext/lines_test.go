package savedtext

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
)

func read(text string) (lines []string, err error) {
	for line, failed := range Lines(iotest.OneByteReader(strings.NewReader(text)), 100) {
		if failed != nil {
			return lines, failed
		}
		lines = append(lines, line)
	}
	return lines, nil
}

func TestLines(t *testing.T) {
	want := []string{"a b", " ä+%2F", "𝄞\"'\\", "last"}
	text := strings.Join(want, "\n")
	windows := strings.Join(want, "\r\n")
	for name, saved := range map[string]string{
		"as it is":             text,
		"a last line end":      text + "\n",
		"Windows":              windows + "\r\n",
		"bare CRs":             strings.Join(want, "\r") + "\r",
		"a bare CR first":      "\r" + windows + "\n",
		"bare CRs in UTF-16":   string(encode(binary.LittleEndian, strings.Join(want, "\r"))),
		"mixed line ends":      want[0] + "\n" + want[1] + "\r" + want[2] + "\r\n" + want[3],
		"with a mark":          "\ufeff" + text,
		"blanks after lines":   strings.ReplaceAll(text, "\n", " \t\n") + "  ",
		"empty lines":          "\n\n" + strings.ReplaceAll(text, "\n", "\n \n") + "\n\n",
		"UTF-16 little endian": string(encode(binary.LittleEndian, windows)),
		"UTF-16 big endian":    string(encode(binary.BigEndian, text)),
	} {
		if got, err := read(saved); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	if got, err := read(""); err != nil || got != nil {
		t.Errorf("an empty file: %q, %v", got, err)
	}
}

// U+FFFD is a valid character of a name, and only a decoder's own U+FFFD is damage. The texts are longer than a buffer.
func TestOnlyDamagedTextIsInvalid(t *testing.T) {
	text := strings.Repeat("a\ufffd𝄞\n", 3000)
	for _, saved := range []string{text, "\ufeff" + text} {
		if got, err := io.ReadAll(Reader(strings.NewReader(saved))); err != nil || string(got) != text {
			t.Errorf("%.20q: got %.20q and %v, want the text unchanged", saved, got, err)
		}
	}
	for lines := 1020; lines < 1030; lines++ {
		saved := append(encode(binary.LittleEndian, strings.Repeat("a\n", lines)), "\x00\xd8\n\x00"...)
		var last error
		for _, last = range Lines(bytes.NewReader(saved), 100) {
		}
		if line := new(LineError); !errors.As(last, &line) || line.Line != lines+1 {
			t.Errorf("got %v, want an error in line %d", last, lines+1)
		}
	}
}

func TestLineEnds(t *testing.T) {
	const text = "a\r\nb\r\"c\rd\"\r\r\ne\n\r"
	const lines, table = "a\nb\n\"c\nd\"\n\ne\n\n", "a\nb\n\"c\rd\"\n\ne\n\n"
	if got := Text([]byte(text)); got != lines {
		t.Errorf("Text: got %q, want %q", got, lines)
	}
	for want, convert := range map[string]func(io.Reader) io.Reader{lines: WithLineFeeds, table: TableWithLineFeeds} {
		for _, from := range []io.Reader{strings.NewReader(text), iotest.OneByteReader(strings.NewReader(text))} {
			if got, err := io.ReadAll(convert(from)); err != nil || string(got) != want {
				t.Errorf("got %q and %v, want %q", got, err, want)
			}
		}
	}
}

func TestInvalidLines(t *testing.T) {
	long := strings.Repeat("x", 101)
	for text, problem := range map[string]string{
		"a\nb\xff\nc":                       "line 2 is not UTF-8",
		"a\n\n" + long:                      "line 3 has 101 bytes",
		"a\n" + strings.Repeat("x", 10_000): "line 2 has",
		"a\n" + strings.Repeat(" ", 10_000): "line 2 is too long",
		"a\r\nb\xff\r\nc":                   "line 2 is not UTF-8",
		"a\rb\xff\rc":                       "line 2 is not UTF-8",
		"\ufeffa\nb\xff":                    "line 2 is not UTF-8",
		"\xfe\xff\x00a\x00\n\xd8\x00\x00b":  "line 2 is not UTF-8",
		"a\r\r\n\r\xff":                     "line 4 is not UTF-8",
		"a\x00\n\x00":                       "line 1 has a zero byte", // UTF-16 without a mark
		"\xff\xfea\x00\n\x00\x00\xd8b\x00":  "line 2 is not UTF-8",
		"\xff\xfea\x00\n\x00\x00\xd8":       "line 2 is not UTF-8",
		"\xff\xfea\x00\n\x00\x00\xdc":       "line 2 is not UTF-8",
		"\xff\xfea\x00\n\x00b":              "line 2 is not UTF-8",
	} {
		got, err := read(text)
		if line := new(LineError); !errors.As(err, &line) || !strings.HasPrefix(err.Error(), problem) || len(got) > 1 {
			t.Errorf("%.30q: %q, %v; want %s", text, got, err, problem)
		}
	}
	for _, err := range Lines(iotest.ErrReader(io.ErrUnexpectedEOF), 100) {
		if !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Error(err)
		}
	}
}
