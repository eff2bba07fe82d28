package flight

import (
	"bytes"
	"io"
	"testing"

	"rookery/internal/object"
)

// limitedBody is the body of a GET, and its window.
type limitedBody struct {
	*bytes.Reader
	t       *testing.T
	atHalf  func() // called once, when half of an extent has been read
	offered int64  // how far S3 may send
}

func (b *limitedBody) Limit(ahead, left int64) {
	read := b.Size() - int64(b.Len())
	if read+left < b.offered {
		b.t.Errorf("at byte %d the window ends at %d, but it had reached %d", read, read+left, b.offered)
	}
	b.offered = max(b.offered, read+min(ahead, left))
	if read == object.ExtentBytes/2 {
		b.atHalf()
	}
}

// A fetch may end before its GET. What S3 sends beyond that end is lost.
func TestS3MaySendOnlyUpToTheEndOfTheFetch(t *testing.T) {
	const size, half = object.ExtentBytes + 2*maxInSocket, object.ExtentBytes / 2
	zeros := make([]byte, size)
	for name, c := range map[string]struct{ end, offered int64 }{
		"the end of the extent":      {object.ExtentBytes, object.ExtentBytes},
		"cut short after the window": {half + 2*maxInSocket, half + 2*maxInSocket},
		"cut short in the window":    {half + object.ChunkBytes, half + maxInSocket},
	} {
		t.Run(name, func(t *testing.T) {
			table, _, m := newTestTable(t)
			info := &object.Info{Version: object.VersionOf(`"x"`, size), Size: size, ETag: `"x"`}
			adopted := make(chan *ChunkFetch, 1)
			body := &limitedBody{Reader: bytes.NewReader(zeros), t: t, atHalf: func() {
				f := <-adopted
				table.mu.Lock()
				defer table.mu.Unlock()
				f.end = c.end
			}}
			get := NewGet(&object.Fetched{Length: size, Size: size, Body: io.NopCloser(body), Window: body}, func() {})
			f, _, err := table.Adopt(Whole{Context: m.ctx, S3: m.s3, Key: m.key, Info: info, Get: get})
			if err != nil {
				t.Fatal(err)
			}
			defer f.Leave()
			adopted <- f
			f.want(size, 0)
			f.Wait()
			if _, to := f.Fetched(); to != c.end || body.offered != c.offered {
				t.Errorf("fetched up to %d, and S3 may send up to %d; want %d and %d", to, body.offered, c.end, c.offered)
			}
		})
	}
}
