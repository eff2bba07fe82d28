//go:build linux

package speed

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rookery/internal/lib/pattern"
)

// uploaders is how many uploads are sent at a time.
const uploaders = 4

// writerRows returns the rows for a node with a bucket that accepts writes. nginx is a plain proxy.
func writerRows() []row {
	return []row{
		{name: "after-put", title: "4 KiB, memory, after a PUT", bar: 0.87, contenders: withAndWithoutPut},
		{name: "upload", title: "uploads of 8 MiB", bar: 0.75, contenders: eachUploads, misses: true},
	}
}

const writtenBucket = `  - name: written
    path_prefix: /%[1]s/written
    writes: true
    s3:
      {bucket: %[1]s, prefix: written/, region: us-east-1, endpoint: "http://%[2]s", anonymous: true, path_style: true}
    auth: {enabled: true, jwt: {algorithm: HS256, secret: %[3]s, require_expiry: false, write_claims: [{path: "/**"}]}}
`

// compareWriters prints a table for each row, because their columns differ.
func compareWriters(ctx context.Context, o *options, shared *setup) (all []*result, err error) {
	for _, r := range chosen(o.only, writerRows()) {
		own, err := shared.inDirectory(r.name)
		if err != nil {
			return nil, err
		}
		own.more = fmt.Sprintf(writtenBucket, bucket, shared.origin.Address, secretKey)
		found, err := compareServers(ctx, o, own, []row{r}, startRookery, startPassingNginx)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

// withAndWithoutPut returns two contenders for the first server. Each connection of the first has sent a PUT.
func withAndWithoutPut(ctx context.Context, servers []*server, clients int) ([]*contender, error) {
	all, err := eachReads("4k", 64, newTarget)(ctx, []*server{servers[0], servers[0]}, clients)
	if err != nil {
		return all, err
	}
	all[0].name, all[1].name = "after a PUT", "without"
	return all, putWithEach(ctx, all[0].load, newUpload("note", 100))
}

func eachUploads(ctx context.Context, servers []*server, _ int) ([]*contender, error) {
	uploads := make([]*target, uploaders)
	for i := range uploads {
		uploads[i] = newUpload(fmt.Sprint(i), 8<<20)
	}
	all, err := each(ctx, servers, uploaders, func() func(client, request int) *target {
		return func(client, _ int) *target { return uploads[client] }
	})
	for _, c := range all {
		err = errors.Join(err, putWithEach(ctx, c.load, newUpload("note", 100)))
	}
	return all, err
}

// putWithEach sends an upload on each connection of a load.
func putWithEach(ctx context.Context, l *load, upload *target) error {
	l.deadline(time.Now().Add(answerWithin))
	for _, c := range l.clients {
		if err := errors.Join(ctx.Err(), c.get(upload)); err != nil {
			return err
		}
	}
	return nil
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// sumField has the checksum of an upload, which the origin compares.
const sumField = "X-Amz-Meta-Sum"

// newUpload returns a PUT with its body.
func newUpload(name string, size int64) *target {
	o := pattern.Object{Bucket: bucket, Key: "written/" + name, Version: "1", Size: size}
	body := o.Bytes(0, size)
	head := fmt.Appendf(nil, "PUT /%s/%s HTTP/1.1\r\nHost: bench\r\nAuthorization: Bearer %s\r\n"+
		"%s: %d\r\nContent-Length: %d\r\n\r\n", bucket, o.Key, writerToken(),
		sumField, crc32.Checksum(body, castagnoli), size)
	return &target{request: append(head, body...), status: "200", object: o}
}

func writerToken() string {
	claims := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{"sub": "bench"})
	token, _ := claims.SignedString([]byte(secretKey)) // it fails only for a key of another type
	return token
}

// checkUpload reads a PUT at the origin, and compares its checksum.
func checkUpload(r *http.Request, _ string) error {
	sum := crc32.New(castagnoli)
	if _, err := io.CopyBuffer(struct{ io.Writer }{sum}, r.Body, make([]byte, 256<<10)); err != nil {
		return err
	}
	if got, want := fmt.Sprint(sum.Sum32()), r.Header.Get(sumField); got != want {
		return fmt.Errorf("the body has the checksum %s, want %s", got, want)
	}
	return nil
}

// startPassingNginx starts an nginx that has no cache, and passes uploads on while they arrive.
func startPassingNginx(ctx context.Context, shared *setup) (*server, error) {
	s, dir, err := shared.newServer("nginx")
	if err != nil {
		return nil, err
	}
	const unbuffered = "client_max_body_size 0; client_body_buffer_size 256k; proxy_request_buffering off;"
	scheme, upstream := shared.nginxOrigin()
	config := fmt.Sprintf(relayingConfig, dir, shared.nginxAccessLog(dir), upstream, s.address, unbuffered, scheme)
	return s, s.runNginx(ctx, shared, config)
}
