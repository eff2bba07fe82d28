package prewarm

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"runtime"
	"strings"
	"testing"

	"rookery/internal/object"
)

func packed(text string) []byte {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, _ = io.WriteString(w, text) // a buffer accepts everything
	_ = w.Close()
	return b.Bytes()
}

// endless repeats a member of a gzip file. It calls onRead with the number of bytes so far.
type endless struct {
	member []byte
	read   int
	onRead func(read int) error
}

func (e *endless) Read(p []byte) (int, error) {
	n := copy(p, e.member[e.read%len(e.member):])
	e.read += n
	return n, e.onRead(e.read)
}

var errReadOn = errors.New("the reader has not stopped")

func readerOf(open func(name string) io.Reader) *ListReader {
	return &ListReader{
		Open:     func(name string) (io.ReadCloser, error) { return io.NopCloser(open(name)), nil },
		IsSource: func(bucket string) bool { return bucket == "acme" },
		Add:      func(object.Listed) error { return nil },
	}
}

// Each list has no end. It is refused after few compressed bytes, and with little memory.
func TestEndlessListsAreRefused(t *testing.T) {
	const inventory = `{"sourceBucket":"acme","fileFormat":"CSV",`
	for _, c := range []struct{ name, start, repeated, want string }{
		{"keys.gz", "", "x", "line 1 has"},
		{"keys.gz", "", " ", "line 1 is too long"},
		{"keys.gz", "", "\n", "more than 50000000 lines"},
		{"keys.gz", "\xff\xfe", "x\x00", "line 1 has"},
		{"keys.csv.gz", "", ",", "line 1 is too long"},
		{"keys.csv.gz", `acme,"`, "\n", "line 1 is too long"},
		{"m.json.gz", inventory + `"fileSchema":"`, ",", "longer than 4194304 bytes"},
		{"m.json.gz", inventory + `"files":[`, "{},", "longer than 4194304 bytes"},
	} {
		rest := &endless{member: packed(strings.Repeat(c.repeated, 1<<20)), onRead: func(read int) error {
			if read > 1<<17 {
				return errReadOn
			}
			return nil
		}}
		r := readerOf(func(string) io.Reader { return io.MultiReader(bytes.NewReader(packed(c.start)), rest) })
		var err error
		allocated := allocatedBy(func() { err = r.Read(t.Context(), c.name) })
		if err == nil || !strings.Contains(err.Error(), c.want) || allocated > 24<<20 {
			t.Errorf("%s with %q: %v after allocating %d bytes, want %s", c.name, c.repeated, err, allocated, c.want)
		}
	}
}

func TestEachLineEndCountsOnce(t *testing.T) {
	for _, end := range []string{"\n", "\r\n", "\r"} {
		r := readerOf(func(string) io.Reader { return strings.NewReader(strings.Repeat("a"+end, 3)) })
		if err := r.Read(t.Context(), "keys"); err != nil || r.size.lines != 3 {
			t.Errorf("%q: got %d lines and %v, want 3", end, r.size.lines, err)
		}
	}
}

func allocatedBy(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// The manifests are just below the limit on their size.
func TestLargeManifestsNeedLittleMemory(t *testing.T) {
	fill := func(text string) string { return strings.Repeat(text, (maxManifest-200)/len(text)) }
	for want, text := range map[string]string{
		"lacks Bucket and Key":   `{"sourceBucket":"acme","fileFormat":"CSV","fileSchema":"` + fill(",") + `"}`,
		"has a key of 0 bytes":   `{"sourceBucket":"acme","fileFormat":"CSV","files":[` + fill("{},") + `{}]}`,
		"not of the one to read": `{"sourceBucket":"` + fill("x") + `","fileFormat":"CSV","fileSchema":"Bucket,Key"}`,
		"choose CSV":             `{"sourceBucket":"acme","fileFormat":"` + fill("x") + `"}`,
	} {
		var err error
		r := readerOf(func(string) io.Reader { return strings.NewReader(text) })
		allocated := allocatedBy(func() { err = r.Read(t.Context(), "m.json") })
		if err == nil || !strings.Contains(err.Error(), want) || len(err.Error()) > 500 || allocated > 32<<20 {
			t.Errorf("%.200v after allocating %d bytes, want %s", err, allocated, want)
		}
	}
}

// The limits are for all files of a list together.
func TestLargestList(t *testing.T) {
	const manifest = `{"sourceBucket":"acme","fileFormat":"CSV","fileSchema":"Bucket,Key","files":[{"key":"1"},{"key":"2"}]}`
	const rows = "acme,a\nacme,b\n"
	const size = int64(len(manifest) + 2*len(rows))
	for before, want := range map[textSize]error{
		{bytes: MaxListBytes - size}:     nil,
		{bytes: MaxListBytes - size + 1}: errTooManyBytes,
		{lines: maxListLines - 4}:        nil,
		{lines: maxListLines - 3}:        errTooManyLines,
	} {
		r := readerOf(func(name string) io.Reader {
			if name == "m.json" {
				return strings.NewReader(manifest)
			}
			return bytes.NewReader(packed(rows))
		})
		r.size = before
		if err := r.Read(t.Context(), "m.json"); !errors.Is(err, want) {
			t.Errorf("after %+v: %v, want %v", before, err, want)
		}
	}
}

func TestCancelStopsUnpacking(t *testing.T) {
	for _, c := range []struct{ name, repeated string }{
		{"keys.gz", ""}, {"keys.gz", "\n"}, {"keys.gz", "key\n"}, {"keys.csv.gz", "acme,key\n"}, {"m.json.gz", " "},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		body := &endless{member: packed(strings.Repeat(c.repeated, 1000)), onRead: func(read int) error {
			if ctx.Err() != nil {
				t.Errorf("%s with %q: %v", c.name, c.repeated, errReadOn)
				return errReadOn
			}
			if read > 1000 {
				cancel()
			}
			return nil
		}}
		if err := readerOf(func(string) io.Reader { return body }).Read(ctx, c.name); !errors.Is(err, context.Canceled) {
			t.Errorf("%s with %q: %v", c.name, c.repeated, err)
		}
		cancel()
	}
}
