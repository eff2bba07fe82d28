package peer

import (
	"bytes"
	"errors"
	"io"
	"math"
	"net"
	"reflect"
	"strings"
	"testing"
	"time"

	"rookery/internal/object"
)

// requestSamples and headSamples seed the fuzzers too.
func requestSamples(t testing.TB) [][]byte {
	var all [][]byte
	for _, req := range []*object.ReadRequest{
		{},
		{
			Key: object.Key{Bucket: "b", Name: "a/b", Version: "v", Part: 7}, HeadOnly: true,
			RequestID: "r", PassedOver: true,
		},
		{MaxSize: 7000, Range: object.Range{Kind: object.Suffix, Last: 1}},
		{CacheControl: &object.CacheControl{NoCache: true, MaxAge: object.NoLimit, MaxStale: object.NoLimit}},
		{
			CacheControl: &object.CacheControl{NoStore: true, OnlyIfCached: true, MaxStale: 5 * time.Second, MinFresh: time.Second},
			Pin:          &object.Pin{},
		},
		{
			Key: object.Key{Bucket: "b", Name: strings.Repeat("n", object.MaxNameBytes)}, OnlyIfHave: true,
			Range: object.Range{Kind: object.FromTo, First: 1, Last: math.MaxInt64}, PurgeMark: object.PurgeIndex{Applied: 1},
			Pin: &object.Pin{Size: 4, ETag: `"x"`},
		},
	} {
		b, err := appendRequest(nil, request{read: req, budget: time.Second})
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, b)
	}
	offer, err := appendRequest(nil, request{read: &object.ReadRequest{HeadOnly: true}, flags: opFlags{offer: true, spare: true}})
	if err != nil {
		t.Fatal(err)
	}
	return append(all, offer)
}

func headSamples(t testing.TB) [][]byte {
	all := [][]byte{
		appendFailure(nil, object.ErrGone),
		appendFailure(nil, &object.OriginError{Status: 404, Code: "NoSuchKey", Message: "m", RetryAfter: 1}),
		appendFailure(nil, &object.OriginError{Status: 404, Remembered: time.Second}),
	}
	indexed := &object.OriginError{Status: 404, Remembered: time.Second, PurgeIndex: new(object.PurgeIndex)}
	all = append(all, appendFailure(appendIndex(nil, indexed), indexed))
	for _, full := range []bool{true, false} {
		a := &object.Result{
			Info: infoOf(testObject(99)), Offset: 1, Length: 98, Source: object.SourceDisk,
			Stored: true, TTL: -1, Changed: full, Requested: !full, ForwardStatus: 304,
		}
		b, err := appendHead(nil, a, full, nil)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, b, append(appendReferral(nil, object.Referral{Node: "n", End: 9}), b...))
	}
	return all
}

// TestTruncatedPayloads checks that decoders reject payloads that are too short or too
// long.
func TestTruncatedPayloads(t *testing.T) {
	greeting := (&hello{protocol: 1, name: "n", want: "w", fingerprint: "f"}).append(nil)
	greeting = greeting[:len(greeting)-2] // a hello without its flags is decoded, and then refused
	decoders := []struct {
		name    string
		samples [][]byte
		decode  func([]byte) error
		exact   bool
	}{
		{"request", requestSamples(t), func(b []byte) error { _, err := decodeRequest(b); return err }, true},
		{"head", headSamples(t), func(b []byte) error { _, err := decodeHead(b, false); return err }, true},
		{"hello", [][]byte{greeting}, func(b []byte) error { _, err := decodeHello(b); return err }, false},
	}
	for _, d := range decoders {
		for i, sample := range d.samples {
			if err := d.decode(sample); err != nil {
				t.Errorf("%s %d: %v", d.name, i, err)
			}
			for n := range sample {
				if d.decode(sample[:n]) == nil {
					t.Errorf("%s %d: decoded from %d of %d bytes", d.name, i, n, len(sample))
				}
			}
			if err := d.decode(append(bytes.Clone(sample), 0)); (err != nil) != d.exact {
				t.Errorf("%s %d: with a byte more: %v", d.name, i, err)
			}
		}
	}
}

func TestDecodeRequestRefuses(t *testing.T) {
	for _, c := range []struct {
		name string
		req  object.ReadRequest
	}{
		{"an unknown kind of range", object.ReadRequest{Range: object.Range{Kind: 3}}},
		{"a negative position", object.ReadRequest{Range: object.Range{Kind: object.FromTo, First: -1}}},
		{"a range that ends before it begins", object.ReadRequest{Range: object.Range{Kind: object.FromTo, First: 5, Last: 2}}},
		{"a negative size", object.ReadRequest{Pin: &object.Pin{Size: -1}}},
		{"a key part that is too long", object.ReadRequest{Key: object.Key{Name: strings.Repeat("n", 4097)}}},
	} {
		b, err := appendRequest(nil, request{read: &c.req})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := decodeRequest(b); !errors.Is(err, errFrame) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

func TestTheLargestRequestFitsItsFrame(t *testing.T) {
	part := strings.Repeat("k", 4096)
	req := &object.ReadRequest{
		Key: object.Key{Bucket: part, Name: part, Version: part}, RequestID: part,
		Pin: &object.Pin{ETag: strings.Repeat("e", maxETagBytes)},
	}
	b, err := appendRequest(nil, request{read: req, budget: math.MaxInt64})
	if err != nil || len(b) > maxRequestBytes {
		t.Fatalf("%d bytes of %d: %v", len(b), maxRequestBytes, err)
	}
	got, err := decodeRequest(b)
	if err != nil || got.read.RequestID != part[:maxRequestIDBytes] || got.budget != math.MaxUint32*time.Millisecond {
		t.Errorf("%+v: %v", got, err)
	}
	req.Pin.ETag += "e"
	if _, err := appendRequest(nil, request{read: req}); !errors.Is(err, errFrame) {
		t.Errorf("a request that is too large: %v", err)
	}
}

func TestTheLargestHeadAndEndFitTheirFrames(t *testing.T) {
	info := object.Info{Header: []object.Field{{Name: "X", Value: strings.Repeat("v", object.MaxInfoBytes-200)}}}
	b, err := appendHead(nil, &object.Result{Info: info}, true, nil)
	if err != nil || len(b) > maxHeadBytes || headerBytes+maxHeadBytes > bufferBytes {
		t.Errorf("%d bytes of %d: %v", len(b), maxHeadBytes, err)
	}
	long := strings.Repeat("m", 1<<16)
	if b := appendFailure(nil, &object.OriginError{Code: long, Message: long, RetryAfter: -1, Remembered: 1 << 40}); len(b) > maxEndBytes {
		t.Errorf("a failure of %d bytes, at most %d", len(b), maxEndBytes)
	}
}

func TestHeadsThatDoNotFitTheirRequest(t *testing.T) {
	o := testObject(100)
	info := infoOf(o)
	pin := info.Pin()
	other := pin
	other.Version = object.Version{1}
	tail := object.Range{Kind: object.FromTo, First: 90, Last: 99}
	large := infoOf(testObject(2 * object.ExtentBytes))
	largePin := large.Pin()
	beyond := object.Range{Kind: object.FromTo, First: object.ExtentBytes + 5, Last: object.ExtentBytes + 9}
	for _, c := range []struct {
		name string
		req  object.ReadRequest
		head head
		want bool
	}{
		{"the whole", object.ReadRequest{}, head{full: true, info: info, length: 100}, true},
		{"its first part", object.ReadRequest{}, head{full: true, info: info, length: 1}, true},
		{"nothing", object.ReadRequest{}, head{full: true, info: info}, false},
		{"nothing of another node's extent", object.ReadRequest{Range: beyond}, head{full: true, info: large, offset: beyond.First}, true},
		{
			"nothing of what is pinned there",
			object.ReadRequest{Pin: &largePin, Range: beyond},
			head{info: large, offset: beyond.First},
			false,
		},
		{"nothing of nothing", object.ReadRequest{}, head{full: true}, true},
		{"too much", object.ReadRequest{}, head{full: true, info: info, length: 101}, false},
		{"another offset", object.ReadRequest{Range: tail}, head{full: true, info: info, offset: 91, length: 9}, false},
		{"no info", object.ReadRequest{}, head{info: info, length: 100}, false},
		{"bytes for HEAD", object.ReadRequest{HeadOnly: true}, head{full: true, info: info, length: 100}, false},
		{"the pinned version", object.ReadRequest{Pin: &pin, Range: tail}, head{info: info, offset: 90, length: 10}, true},
		{"another version", object.ReadRequest{Pin: &other, Range: tail}, head{info: info, offset: 90, length: 10}, false},
		{
			"a range past the end",
			object.ReadRequest{Range: object.Range{Kind: object.FromTo, First: 100}},
			head{full: true, info: info, offset: 100},
			false,
		},
	} {
		if got := c.head.fits(&c.req); got != c.want {
			t.Errorf("%s: fits is %v", c.name, got)
		}
	}
}

func TestCutKeepsCharactersWhole(t *testing.T) {
	for limit, want := range []string{"", "a", "a", "aé", "aé", "aé", "aé世", "aé世"} {
		if got := cut("aé世", limit); got != want {
			t.Errorf("cut to %d bytes: %q, want %q", limit, got, want)
		}
	}
}

// TestBrokenBodies changes a body of two frames in many ways. The reader must never get a
// wrong byte, nor io.EOF after a short body.
func TestBrokenBodies(t *testing.T) {
	o := testObject(2 * 1000)
	data := func(from, to int64) []byte {
		frame := append(make([]byte, headerBytes+sumsBytes), o.Bytes(from, to)...)
		sealData(frame, 0, frameData)
		return frame
	}
	end := func(err error) []byte { return endFrame(appendFailure(beginFrame(nil, frameEnd), err), 0) }
	flip := func(b []byte, at int) []byte { b[at] ^= 1; return b }
	for _, c := range []struct {
		name   string
		frames []byte
		right  int64 // correct bytes before the error
		want   error // nil: io.EOF
	}{
		{"whole", bytes.Join([][]byte{data(0, 1000), data(1000, 2000), end(nil)}, nil), 2000, nil},
		{"a changed byte", bytes.Join([][]byte{data(0, 1000), flip(data(1000, 2000), 500), end(nil)}, nil), 1000, errCRC},
		{"a changed checksum", bytes.Join([][]byte{flip(data(0, 1000), headerBytes), data(1000, 2000), end(nil)}, nil), 0, errCRC},
		{"a changed type", bytes.Join([][]byte{flip(data(0, 1000), 4)}, nil), 0, errFrame},
		{"a changed length", bytes.Join([][]byte{flip(data(0, 1000), 2)}, nil), 0, errFrame},
		{"an end too soon", bytes.Join([][]byte{data(0, 1000), end(nil)}, nil), 1000, errFrame},
		{"an error in the middle", bytes.Join([][]byte{data(0, 1000), end(object.ErrGone)}, nil), 1000, object.ErrGone},
		{
			"an error behind the last byte", bytes.Join([][]byte{data(0, 1000), data(1000, 2000), end(object.ErrBroken)}, nil),
			1000, object.ErrBroken,
		},
		{"more than was said", bytes.Join([][]byte{data(0, 1000), data(0, 1001)}, nil), 1000, errFrame},
		{"an empty frame", bytes.Join([][]byte{data(0, 1000), data(0, 0)}, nil), 1000, errFrame},
		{"no end", bytes.Join([][]byte{data(0, 1000), data(1000, 2000)}, nil), 1000, io.ErrUnexpectedEOF},
		{"cut between frames", data(0, 1000), 1000, object.ErrUnreachable},
		{"cut in a frame", bytes.Join([][]byte{data(0, 1000), data(1000, 2000)[:500]}, nil), 1000, io.ErrUnexpectedEOF},
		{"cut in a header", bytes.Join([][]byte{data(0, 1000), data(1000, 2000)[:3]}, nil), 1000, io.ErrUnexpectedEOF},
		{
			"garbage in the end", bytes.Join([][]byte{
				data(0, 1000), data(1000, 2000), endFrame(append(beginFrame(nil, frameEnd), 0, 0), 0),
			}, nil), 1000, errFrame,
		},
	} {
		for name, buf := range map[string][]byte{"large reads": make([]byte, 4096), "small reads": make([]byte, 7)} {
			t.Run(c.name+", "+name, func(t *testing.T) {
				near, far := net.Pipe()
				go func() {
					far.Write(c.frames)
					far.Close()
				}()
				client := startClient(t, "", ClientOptions{})
				conn := &conn{frameConn: frameConn{Conn: near, raw: near}, node: "owner", credentials: client.opts.Identity.latest()}
				client.pool.add(conn)
				b := client.start(t.Context(), conn)
				b.left = o.Size
				n, err := o.CheckReader(&fixedReads{b, buf}, 0, o.Size)
				if n != c.right || !errors.Is(err, c.want) {
					t.Errorf("%d right bytes and %v, want %d and %v", n, err, c.right, c.want)
				}
				travelled := errors.Is(c.want, object.ErrGone) || errors.Is(c.want, object.ErrBroken)
				if c.want != nil && errors.Is(err, object.ErrUnreachable) == travelled {
					t.Errorf("error %v, unreachable: %v", err, !travelled)
				}
				b.Close()
				near.Close()
			})
		}
	}
}

// fixedReads reads through its own buffer.
type fixedReads struct {
	r   io.Reader
	buf []byte
}

func (f *fixedReads) Read(p []byte) (int, error) {
	n, err := f.r.Read(f.buf)
	return copy(p, f.buf[:n]), err
}

func FuzzFrame(f *testing.F) {
	for _, req := range requestSamples(f) {
		f.Add(endFrame(append(beginFrame(nil, frameRequest), req...), 0))
	}
	f.Add([]byte{0xff, 0xff, 0xff, 0xff, byte(frameData)})
	for kind := frameHello; maxPayload(kind) >= 0; kind++ {
		f.Add(appendHeader(nil, kind, int64(maxPayload(kind))))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if len(b) < headerBytes {
			return
		}
		kind, length, err := parseHeader((*[headerBytes]byte)(b))
		isReadInPieces := kind == frameBlocks || kind == frameSealed || kind == frameUnchecked
		if err == nil && (length > maxPayload(kind) || length > bufferBytes && !isReadInPieces) {
			t.Errorf("type %d with %d bytes", kind, length)
		}
		if err == nil && !bytes.Equal(endFrame(append(beginFrame(nil, kind), make([]byte, length)...), 0)[:headerBytes], b[:headerBytes]) {
			t.Error("the header has changed after decoding and encoding")
		}
		payload := b[headerBytes:]
		if why, h, err := decodeWelcome(payload); err == nil {
			if _, again, err := decodeWelcome(appendWelcome(nil, why, &h)); err != nil || again != h {
				t.Errorf("hello %+v becomes %+v: %v", h, again, err)
			}
		}
	})
}

func FuzzReadRequest(f *testing.F) {
	for _, b := range requestSamples(f) {
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := decodeRequest(b)
		if err != nil {
			return
		}
		again, err := appendRequest(nil, r)
		if err != nil {
			t.Fatal(err)
		}
		same, err := decodeRequest(again)
		if err != nil || !reflect.DeepEqual(same, r) {
			t.Errorf("%+v becomes %+v: %v", r, same, err)
		}
	})
}

func FuzzHead(f *testing.F) {
	for _, b := range headSamples(f) {
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		h, err := decodeHead(b, false)
		if err != nil || h.err != nil {
			return
		}
		again, err := appendHead(nil, &object.Result{
			Info: h.info, Source: h.source, Outcome: h.outcome, Collapsed: h.collapsed,
			Stored: h.stored, TTL: h.ttl, Offset: h.offset, Length: h.length,
			Changed: h.changed, Requested: h.requested, ForwardStatus: h.forward, Referral: h.referral,
		}, h.full, nil)
		if err != nil {
			t.Fatal(err)
		}
		if same, err := decodeHead(again, false); err != nil || !reflect.DeepEqual(same, h) {
			t.Errorf("head %+v becomes %+v: %v", h, same, err)
		}
		h.fits(&object.ReadRequest{})
	})
}
