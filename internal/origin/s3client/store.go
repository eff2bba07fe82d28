package s3client

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"rookery/internal/origin/roundtrip"
)

// Store writes Rookery's own records as objects into a bucket. Safe for concurrent use.
type Store struct {
	client  *s3.Client
	bucket  string
	http    *roundtrip.Transport
	keys    *keys // nil if the configuration has the credentials, or if access is anonymous
	timeout time.Duration
	advisor advisor
}

// NewStore returns a Store for the bucket in o. It sends nothing to S3.
func NewStore(ctx context.Context, o Options) (*Store, error) {
	cfg, found, via, err := o.prepare(ctx)
	if err != nil {
		return nil, err
	}
	// Turn off the SDK's default checksums, which some S3 servers refuse. Buckets with Object Lock require a checksum,
	// but they accept the Content-MD5 that Put sends.
	cfg.RequestChecksumCalculation = aws.RequestChecksumCalculationWhenRequired
	return &Store{
		client: newSDK(cfg, &o, via.Transport), bucket: o.Bucket, http: via.Transport, keys: found, timeout: o.Timeout,
		advisor: advisor{&o},
	}, nil
}

// Put stores an object, or replaces it. It gives up after Options.Timeout.
func (s *Store) Put(ctx context.Context, name, contentType string, body []byte) (err error) {
	defer noPanic(&err)
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	sum := md5.Sum(body)
	_, err = s.client.PutObject(ctx, &s3.PutObjectInput{
		Bucket: &s.bucket, Key: &name, ContentType: &contentType, Body: bytes.NewReader(body),
		ContentMD5: aws.String(base64.StdEncoding.EncodeToString(sum[:])),
	})
	if refused, _ := refusalInSDK(err); s.keys != nil && refused != nil && s.advisor.refusesNode(refused) {
		s.keys.renew()
	}
	return err
}

// Close closes the idle connections.
func (s *Store) Close() {
	s.keys.close()
	s.http.CloseIdleConnections()
}
