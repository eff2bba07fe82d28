package worker

import (
	"bytes"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"rookery/internal/object"
)

func encoded(p reply) []byte {
	var b bytes.Buffer
	_ = p.write(&b)
	return b.Bytes()
}

var validReplies = []reply{
	{output: Output{Body: []byte("body"), ContentType: "image/png", ContentEncoding: "br"}},
	{output: Output{Body: []byte{}, Unchanged: true}},
	{output: Output{Body: []byte{}}, refusal: &object.DeriveError{Status: 429, Code: "C", Message: "M", RetryAfter: time.Second}},
	{output: Output{Body: []byte{}}, refusal: errUnknownKind},
}

func TestRepliesArriveWholeOrNotAtAll(t *testing.T) {
	for _, want := range validReplies {
		b := encoded(want)
		if got, err := readReply(bytes.NewReader(b), 4); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
		for n := range b {
			if _, err := readReply(bytes.NewReader(b[:n]), 4); err == nil {
				t.Errorf("%d bytes of %q are a reply", n, b)
			}
		}
	}
}

func TestInvalidReplies(t *testing.T) {
	for name, b := range map[string][]byte{
		"a line break in a header": encoded(reply{output: Output{ContentType: "a\r\nSet-Cookie: b"}}),
		"a refusal with 200":       encoded(reply{refusal: &object.DeriveError{Status: 200}}),
		"a huge frame":             {0xff, 0xff, 0xff, 0xff},
		"an unknown type":          {1, 0, 0, 0, 9},
		"more fields":              {2, 0, 0, 0, replyUnchanged, 0},
	} {
		if _, err := readReply(bytes.NewReader(b), 100); !errors.Is(err, errProtocol) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// FuzzProtocol gives the same bytes to each reader.
func FuzzProtocol(f *testing.F) {
	for _, p := range validReplies {
		f.Add(encoded(p))
	}
	var hello, job bytes.Buffer
	_ = writeHello(&hello, Engine{"go", "1"})
	_ = (&request{kind: "k", params: []byte("p"), memory: 100, sizes: []int64{2, 0}}).write(&job)
	_ = writeFrame(&job, []byte("ab"))
	f.Add(hello.Bytes())
	f.Add(job.Bytes())
	f.Fuzz(func(t *testing.T, b []byte) {
		_, _ = readHello(bytes.NewReader(b))
		if p, err := readReply(bytes.NewReader(b), 64); err == nil {
			e, isRefused := errors.AsType[*object.DeriveError](p.refusal)
			if len(p.output.Body) > 64 || strings.ContainsAny(p.output.ContentType+p.output.ContentEncoding, "\r\n\x00") ||
				isRefused && (e.Status < 400 || e.Status > 599) {
				t.Errorf("accepted %+v", p)
			}
		}
		r := bytes.NewReader(b)
		q, err := readRequest(r)
		if err != nil || q.memory > mib {
			return
		}
		inputs, _ := readInputs(r, q.sizes)
		if n := len(bytes.Join(inputs, nil)); int64(n) > q.memory || n > len(b) {
			t.Errorf("%d bytes of inputs for %+v", n, q)
		}
	})
}
