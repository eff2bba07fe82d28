package s3client

import (
	"errors"
	"math"
	"net/http"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
)

// The answer to a range of an object of unknown size has the info of a HEAD, without checksums.
func TestRangeYieldsPartialInfo(t *testing.T) {
	const size = 10_000
	sums := http.Header{"X-Amz-Checksum-Crc32": {"AAAAAA=="}, "Content-Md5": {"of the part"}}
	field := func(name, value string) s3test.Stub { return s3test.Stub{Header: http.Header{name: {value}}} }
	middle := object.Range{Kind: object.FromTo, First: 1000, Last: 1999}
	cases := map[string]struct {
		stub      s3test.Stub
		requested object.Range
		from, to  int64
		err       error
	}{
		"middle":         {s3test.Stub{Header: sums}, middle, 1000, 2000, nil},
		"past the end":   {s3test.Stub{}, object.Range{Kind: object.FromTo, First: 9000, Last: 2 * size}, 9000, size, nil},
		"open end":       {s3test.Stub{}, object.Range{Kind: object.FromTo, First: 9000, Last: math.MaxInt64}, 9000, size, nil},
		"suffix":         {s3test.Stub{}, object.Range{Kind: object.Suffix, Last: 10}, size - 10, size, nil},
		"200":            {s3test.Stub{IgnoreRange: true}, middle, 1000, 2000, nil},
		"200, no length": {s3test.Stub{IgnoreRange: true, NoLength: true}, middle, 0, 0, object.ErrBroken},
		"no size":        {field("Content-Range", "bytes 1000-1999/*"), middle, 0, 0, object.ErrBroken},
		"no place":       {s3test.Stub{Header: http.Header{"Content-Range": nil}}, middle, 0, 0, object.ErrBroken},
		"elsewhere":      {s3test.Stub{Shift: 1}, middle, 0, 0, object.ErrBroken},
		"shorter":        {s3test.Stub{Extra: -1}, middle, 0, 0, object.ErrBroken},
	}
	o := pattern.Object{Bucket: "b", Key: "dir/k", Size: size}
	for name, c := range cases {
		s := script(t, size, s3test.Meta{Header: http.Header{"X-Amz-Meta-Color": {"red"}}}, nil)
		s.Script("b", "dir/k", c.stub)
		got, err := s.Get(within(t), object.Fetch{Key: s.key, Range: c.requested}, Call{})
		if !errors.Is(err, c.err) {
			t.Errorf("%s: got %v, want %v", name, err, c.err)
		}
		if err != nil {
			continue
		}
		_, err = o.CheckReader(got.Body, c.from, c.to)
		if err := errors.Join(err, got.Body.Close()); err != nil || got.Offset != c.from || got.Length != c.to-c.from {
			t.Errorf("%s: %d bytes at %d: %v", name, got.Length, got.Offset, err)
		}
		i := got.Info
		if !i.Partial || i.Size != size || i.Version != object.VersionOf(s3test.ETag(o), size) || i.Get("X-Amz-Meta-Color") != "red" ||
			i.Get("X-Amz-Checksum-Crc32")+i.Get("Content-Md5")+i.Get("Content-Range") != "" {
			t.Errorf("%s: the info is %+v", name, i)
		}
	}
}
