//go:build linux

package entries

import (
	"errors"
	"fmt"
	"io"
	"os"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

const (
	fileBytes = 200_000 // a small object of several blocks
	sent      = 1000    // by the kernel, before the body is read
)

// fileFixture is a fixture on real files, with a client whose server sends bodies from files. It is the Resumer of its
// hits.
type fileFixture struct {
	*fixture
	resumes   int
	resumeErr error
	resumed   *streamed
}

// newFileFixture stores the object after the steps, and reads it until the store has verified it in an unchanged file.
// The bucket does not use the hot set.
func newFileFixture(t *testing.T, steps ...step) *fileFixture {
	f := &fileFixture{fixture: &fixture{t: t}}
	f.open(vfs.Default, t.TempDir())
	f.do(sized(fileBytes), noMemory)
	f.do(steps...)
	f.do(onDisk)
	f.req.Relayed = true
	for range 3 {
		f.do(after(10 * time.Second))
		expect(t, "hit", f.isHit(f.OpenDiskHit(f.req, f)), true)
	}
	return f
}

func (f *fileFixture) Resume(key object.Key, info *object.Info, from, to int64) (io.ReadCloser, error) {
	expect(f.t, "resumed key", key, f.key)
	expect(f.t, "resumed version", info.Version, f.info.Version)
	if f.resumes++; f.resumeErr != nil {
		return nil, f.resumeErr
	}
	f.resumed = &streamed{Reader: io.NewSectionReader(f.content().Reader(), from, to-from)}
	return f.resumed, nil
}

// openBody returns the body of a hit whose bytes are in their file, and that file.
func (f *fileFixture) openBody() (*fileBody, *os.File) {
	f.t.Helper()
	res := f.OpenDiskHit(f.req, f)
	if res == nil {
		f.t.Fatal("got no hit, want one")
	}
	body, ok := res.Body.(*fileBody)
	if !ok {
		f.t.Fatalf("got a body of type %T, want one in its file", res.Body)
	}
	file, err := os.OpenFile(fmt.Sprint("/proc/self/fd/", body.Span(1).FD), os.O_RDWR, 0)
	testkit.Must(f.t, err)
	f.t.Cleanup(func() { testkit.Must(f.t, body.Close(), file.Close()) })
	return body, file
}

func TestWhichDiskHitsStayInTheirFile(t *testing.T) {
	withMemory := func(f *fixture) { f.Store.UseTiers(nil) }
	for name, rule := range map[string]struct {
		stored, read given
		want         bool
	}{
		"a whole object does":                        {nil, nil, true},
		"an object below one block does not":         {given{sized(object.BlockBytes - 1)}, nil, false},
		"an object with a weak ETag does not":        {given{weakETag}, nil, false},
		"a range does not":                           {nil, given{byteRange(0, 150_000)}, false},
		"an object that enters the hot set does not": {nil, given{withMemory}, false},
		"none does if the server cannot send files":  {nil, given{func(f *fixture) { f.req.Relayed = false }}, false},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFileFixture(t, rule.stored...)
			f.do(rule.read...)
			res := f.OpenDiskHit(f.req, f)
			expect(t, "in its file", res != nil && !res.InMemory(), rule.want)
			expect(t, "hit", f.isHit(res), true)
		})
	}
}

func TestNoHitStaysInItsFileWithoutAResumer(t *testing.T) {
	f := newFileFixture(t)
	res := f.ReadDiskHit(f.req)
	expect(t, "in memory", res != nil && res.InMemory(), true)
	expect(t, "hit", f.isHit(res), true)
}

func TestASpanHasTheNextBytesOfTheBody(t *testing.T) {
	f := newFileFixture(t)
	body, file := f.openBody()
	body.Skip(sent)
	span := body.Span(5000)
	_, err := f.content().CheckReader(io.NewSectionReader(file, span.Offset, span.Length), sent, sent+5000)
	testkit.Must(t, err)
}

func TestABodyContinuesAfterTheBytesThatTheKernelHasSent(t *testing.T) {
	intact := func(*os.File, object.Span) error { return nil }
	truncate := func(file *os.File, at object.Span) error { return file.Truncate(at.Offset + sent) }
	overwrite := func(file *os.File, at object.Span) error {
		_, err := file.WriteAt(make([]byte, 100), at.Offset+at.Length-100)
		return err
	}
	for name, rule := range map[string]struct {
		change  func(*os.File, object.Span) error
		sent    int64
		resumes int
	}{
		"an intact file supplies the rest":         {intact, sent, 0},
		"the Resumer replaces a truncated file":    {truncate, sent, 1},
		"the Resumer replaces an overwritten file": {overwrite, sent, 1},
		"a body that is wholly sent just ends":     {truncate, fileBytes, 0},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFileFixture(t)
			body, file := f.openBody()
			testkit.Must(t, rule.change(file, body.Span(fileBytes)))
			body.Skip(rule.sent)
			_, err := f.content().CheckReader(body, rule.sent, fileBytes)
			testkit.Must(t, err)
			expect(t, "length of a span after Read", body.Span(fileBytes).Length, 0)
			expect(t, "resumes", f.resumes, rule.resumes)
			testkit.Must(t, body.Close()) // the cleanup closes it again
			expect(t, "a resumed reader is left open", f.resumed != nil && !f.resumed.isClosed, false)
		})
	}
}

func TestABodyThatCannotBeResumedKeepsItsError(t *testing.T) {
	f := newFileFixture(t)
	f.resumeErr = errors.New("no source has the bytes")
	body, file := f.openBody()
	testkit.Must(t, file.Truncate(body.Span(1).Offset))
	for range 2 {
		_, err := body.Read(make([]byte, 1))
		expect(t, "error", err, f.resumeErr)
	}
	expect(t, "resumes", f.resumes, 1)
}
