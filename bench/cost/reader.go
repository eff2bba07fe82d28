package cost

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
)

// checkOneIn says how often all bytes of a body are compared. The day has hundreds of GiB.
const checkOneIn = 100

// tally is what readers have received.
type tally struct {
	reads int
	bytes int64
	old   int // reads of a version that S3 had replaced before they began
}

// reader reads objects of a site over one connection. It pipelines its requests, which saves CPU time and changes
// nothing for S3.
type reader struct {
	tally
	site *site
	conn net.Conn
	in   *bufio.Reader

	requests []byte // that flush will send
	expected []expected
}

// expected is a requested object, and the index of the version that S3 had then.
type expected struct{ object, version int }

func newReader(s *site, conn net.Conn) *reader {
	return &reader{site: s, conn: conn, in: bufio.NewReaderSize(conn, 128<<10)}
}

// request adds a read to the next flush.
func (r *reader) request(object int) {
	known := r.site.versionsOf(object)
	const form = "GET /%s/%s HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n"
	r.requests = fmt.Appendf(r.requests, form, known[0].Bucket, known[0].Key)
	r.expected = append(r.expected, expected{object, len(known) - 1})
}

// flush sends the requests, and receives their answers.
func (r *reader) flush() error {
	if _, err := r.conn.Write(r.requests); err != nil {
		return err
	}
	for _, e := range r.expected {
		if err := r.receive(e); err != nil {
			return err
		}
	}
	r.requests, r.expected = r.requests[:0], r.expected[:0]
	return nil
}

// receive reads an answer, and checks its status, its ETag and its length.
func (r *reader) receive(e expected) error {
	response, err := http.ReadResponse(r.in, nil) //nolint:bodyclose // the body is read from r.in, without a copy
	if err != nil {
		return err
	}
	etag, versions := response.Header.Get("Etag"), r.site.versionsOf(e.object)
	at := slices.IndexFunc(versions, func(v version) bool { return v.etag == etag })
	if response.StatusCode != http.StatusOK || at < 0 || response.ContentLength != versions[at].Size {
		return fmt.Errorf("%s: %s, ETag %s, %d bytes", versions[0].Key, response.Status, etag, response.ContentLength)
	}
	if at < e.version {
		r.old++
	}
	v := &versions[at]
	r.reads++
	r.bytes += v.Size
	if r.reads%checkOneIn == 0 {
		_, err = v.CheckReader(io.LimitReader(r.in, v.Size), 0, v.Size)
	} else {
		_, err = r.in.Discard(int(v.Size))
	}
	return err
}
