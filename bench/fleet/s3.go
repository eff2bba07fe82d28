package fleet

import (
	"fmt"
	"io"
	"net/http"

	"rookery/bench/s3sim"
	"rookery/internal/testkit/nodes"
)

const (
	bucket = s3sim.Bucket
	// The listed folder has listedNames objects, which no PUT changes.
	listedFolder, listedNames = "table/", 1000
	// secret signs the client's token.
	secret = "0123456789abcdef0123456789abcdef"
)

// startS3 starts an S3 with the listed folder. It accepts PUTs and discards their bodies. The caller closes it.
func startS3() (*s3sim.Server, error) {
	s3, err := s3sim.Start(nodes.FreePort, s3sim.Options{Receive: func(r *http.Request, _ string) error {
		_, err := io.Copy(io.Discard, r.Body)
		return err
	}})
	if err != nil {
		return nil, err
	}
	for i := range listedNames {
		// The bytes of a list depend on the length of its names. These are as long as those that Spark writes.
		key := fmt.Sprintf("%spart-%05d-6b1d42e8-95c3-4f7a-8d20-c41e7a93b5f6.snappy.parquet", listedFolder, i)
		s3.Put(key, 1<<20)
	}
	return s3, nil
}

// buckets returns the nodes' bucket, which allows writes with a token.
func buckets(endpoint string, isExclusive bool) string {
	cache := "freshness: {default: 1h}"
	if isExclusive {
		cache = "profile: exclusive"
	}
	return fmt.Sprintf(`
  - name: %[1]s
    writes: true
    s3: {bucket: %[1]s, region: us-east-1, endpoint: %[2]q, anonymous: true, path_style: true}
    cache: {%[4]s}
    auth: {enabled: true, jwt: {algorithm: HS256, secret: %[3]s, require_expiry: false, write_claims: [{path: "/**"}]}}
`, bucket, endpoint, secret, cache)
}

// openBuckets returns the nodes' bucket for the fan-out part, which is read without credentials.
func openBuckets(endpoint string) string {
	return fmt.Sprintf(`
  - name: %[1]s
    s3: {bucket: %[1]s, region: us-east-1, endpoint: %[2]q, anonymous: true, path_style: true}
    auth: {enabled: false}
    cache: {freshness: {default: 1h}}
`, bucket, endpoint)
}
