package s3client

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
)

func TestHeadOfAPart(t *testing.T) {
	s := script(t, 25, s3test.Meta{Parts: []int64{10, 10, 5}, Header: http.Header{"X-Amz-Checksum-Crc32": {"AAAAAA=="}}}, nil)
	key := s.key
	for part, want := range map[int]string{1: "bytes 0-9/25", 2: "bytes 10-19/25", 3: "bytes 20-24/25"} {
		key.Part = part
		info, err := s.Head(within(t), key, Call{})
		if err != nil {
			t.Fatal(err)
		}
		if info.Get("Content-Range") != want || info.Get("X-Amz-Mp-Parts-Count") != "3" ||
			info.Get("X-Amz-Checksum-Crc32") != "" || info.ETag != s3test.ETag(s.object) {
			t.Errorf("part %d: %+v", part, info)
		}
	}
	key.Part = 4
	_, err := s.Head(within(t), key, Call{})
	var refused *object.OriginError
	if !errors.As(err, &refused) || refused.Status != 416 || refused.Code != "InvalidPartNumber" {
		t.Errorf("part 4: %v", err)
	}
}

func TestInvalidHeadsOfAPart(t *testing.T) {
	s := script(t, 25, s3test.Meta{Parts: []int64{10, 15}}, nil)
	for name, c := range map[string]struct {
		part   int
		header http.Header
		ok     bool
	}{
		"another length":  {2, http.Header{"Content-Range": {"bytes 10-19/25"}}, false},
		"no size":         {2, http.Header{"Content-Range": {"bytes 10-24/*"}}, false},
		"no range at all": {2, http.Header{"Content-Range": nil}, false},
	} {
		s.Script("b", "dir/k", s3test.Stub{Header: c.header})
		key := s.key
		key.Part = c.part
		if _, err := s.Head(within(t), key, Call{}); !errors.Is(err, object.ErrBroken) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestOnlyPartOfAnEmptyObject(t *testing.T) {
	for contentRange, isEmpty := range map[string]bool{
		"": true, "bytes 0--1/0": true, "bytes 0-0/0": true, "bytes */0": true, "bytes 0--1/10": false,
	} {
		s := script(t, 0, s3test.Meta{}, nil)
		res := &response{StatusCode: http.StatusPartialContent, Header: header{{Name: "Content-Range", Value: contentRange}}}
		info, err := s.responses.partHead(res, 1, time.Time{})
		if (err == nil) != isEmpty || isEmpty && (info.Size != 0 || info.Get("Content-Range") != "") {
			t.Errorf("%q: %+v, %v", contentRange, info, err)
		}
	}
}

func TestAStoreThatIgnoresThePartInAHead(t *testing.T) {
	ranges := map[string]string{"1": "bytes 0-9/20", "2": "bytes 10-19/20"}
	for _, alsoInAGet := range []bool{false, true} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("ETag", `"e-2"`)
			w.Header().Set("X-Amz-Mp-Parts-Count", "2")
			if r.Method == http.MethodHead || alsoInAGet {
				_, _ = w.Write(make([]byte, 20))
				return
			}
			w.Header().Set("Content-Range", ranges[r.URL.Query().Get("partNumber")])
			w.WriteHeader(http.StatusPartialContent)
			_, _ = w.Write(make([]byte, 10))
		}))
		t.Cleanup(server.Close)
		s := script(t, 0, s3test.Meta{}, func(o *Options) { o.Endpoint = server.URL })
		for s.key.Part = 1; s.key.Part <= 2; s.key.Part++ {
			info, err := s.Head(within(t), s.key, Call{})
			want := ranges[strconv.Itoa(s.key.Part)]
			if alsoInAGet && !errors.Is(err, object.ErrBroken) {
				t.Errorf("part %d of a store that locates no parts: got %+v and %v, want ErrBroken", s.key.Part, info, err)
			}
			if !alsoInAGet && (err != nil || info.Size != 10 || info.Get("Content-Range") != want) {
				t.Errorf("part %d: got %+v and %v, want %s", s.key.Part, info, err, want)
			}
		}
	}
}
