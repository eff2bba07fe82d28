package upload_test

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

// littleMemory is a budget for requests in which a body of 100,000 bytes fits, but only if it has no other way.
const littleMemory = 240_000

func TestPartsAreHeldWithinTheLimits(t *testing.T) {
	content := strings.Repeat("0123456789", 10_000)
	body := fmt.Sprintf("%x\r\n%s\r\n0\r\nx-amz-checksum-crc32:AAAAAA==\r\n\r\n", len(content), content)
	for _, c := range []struct {
		name                          string
		littleMemory, noDisk, noSpool bool
		declared                      int64
		want                          string // the status or code of the error, or the type of the copy
	}{
		{name: "in memory", declared: 100_000, want: "*bytes.Buffer"},
		{name: "in a file", littleMemory: true, declared: 100_000, want: "*io.SectionReader"},
		{name: "without the disk", noDisk: true, declared: 100_000, want: "*bytes.Buffer"},
		{name: "without the disk, in little memory", noDisk: true, littleMemory: true, declared: 100_000, want: "*bytes.Buffer"},
		{name: "with a broken disk", littleMemory: true, noSpool: true, declared: 100_000, want: "503"},
		{name: "short, in memory", declared: 100_001, want: "400"},
		{name: "short, in a file", littleMemory: true, declared: 100_001, want: "400"},
		{name: "long", declared: 99_999, want: "400"},
		{name: "too large for memory", noDisk: true, declared: 64<<20 + 1, want: "EntityTooLarge"},
		{name: "too large for a file", declared: 5<<30 + 1, want: "EntityTooLarge"},
	} {
		t.Run(c.name, func(t *testing.T) {
			copies, dir := make(chan string, 1), t.TempDir()
			f, _ := newForRoles(t, func(o *gatewaytest.Options, b *serve.Route) {
				b.NoDisk, o.SpoolDir = c.noDisk, dir
				if c.noSpool {
					o.SpoolDir = filepath.Join(dir, "missing")
				}
				if c.littleMemory {
					o.MemoryBytes = littleMemory
				}
				o.Writer = gatewaytest.WriteFunc(func(w *object.Write) error {
					held, err := w.Hold(w.Body)
					if err != nil {
						return err
					}
					if got, err := io.ReadAll(held); string(got) != content || w.TrailerValue() != "AAAAAA==" {
						t.Errorf("got %d bytes, %v and the checksum %q, want the part and its checksum", len(got), err, w.TrailerValue())
					}
					copies <- fmt.Sprintf("%T", held)
					return nil
				})
			})
			r := f.NewRequest("PUT", "/all/k?partNumber=1&uploadId=u", body, http.Header{
				"X-Role": {"write"}, "X-Amz-Content-Sha256": {gatewaytest.HashOf(true)},
				"X-Amz-Trailer": {"x-amz-checksum-crc32"}, "X-Amz-Decoded-Content-Length": {fmt.Sprint(c.declared)},
			})
			r.ContentLength = -1 // as boto3 sends it
			res := f.Send(r)
			got := fmt.Sprintf("%d %s", res.Status, res.Body)
			if len(copies) > 0 {
				got = <-copies
			}
			if !strings.Contains(got, c.want) {
				t.Errorf("got %s, want %s", got, c.want)
			}
			if files, _ := os.ReadDir(dir); len(files) > 0 {
				t.Errorf("%d files are left, want none", len(files))
			}
		})
	}
}
