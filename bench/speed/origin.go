//go:build linux

package speed

import (
	"io"
	"net/http"
	"strings"

	"rookery/bench/s3sim"
	"rookery/internal/lib/pattern"
)

// bucket is the origin's bucket and the first segment of every path.
const bucket = s3sim.Bucket

// sizes are the objects' sizes by the first segment of their names.
var sizes = map[string]int64{
	"2k": 2 << 10, "4k": 4 << 10, "signed": 4 << 10, "8k": 8 << 10, "110k": 110_000,
	"64k": 64 << 10, "1m": 1 << 20, "32m": 32 << 20, "64m": 64 << 20, "1g": 1 << 30,
}

// objectAt returns the object of a path such as /bench/4k/17.
func objectAt(path string) (pattern.Object, bool) {
	key, found := strings.CutPrefix(path, "/"+bucket+"/")
	kind, rest, _ := strings.Cut(key, "/")
	if kind == "signed" && strings.HasPrefix(rest, "8k/") {
		kind = "8k"
	}
	size, known := sizes[kind]
	return pattern.Object{Bucket: bucket, Key: key, Version: "1", Size: size}, found && known
}

// etagOf returns an object's ETag.
func etagOf(o pattern.Object) string { return `"` + o.Key + `"` }

// origin is the simulated S3 of the rows that measure CPU time. It has no delay and no limit.
type origin struct{ *s3sim.Server }

func startOrigin(address string) (*origin, error) {
	s, err := s3sim.Start(address, s3sim.Options{Open: openObject, Receive: checkUpload, List: new(pages).list})
	return &origin{s}, err
}

// requests returns the number of requests that the origin has received.
func (s *origin) requests() int64 { return int64(s.Counts().Requests()) }

func openObject(r *http.Request, _ string) io.ReadSeeker {
	if object, found := objectAt(r.URL.Path); found {
		return object.Reader()
	}
	return nil
}
