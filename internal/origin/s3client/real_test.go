package s3client

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/testkit/stores"
)

// A real origin is third-party software that speaks S3. It runs as a separate process from the
// directory in ROOKERY_REAL_ORIGINS.
type realOrigin struct {
	program string
	// refuses are names that the origin does not support, because it stores objects as files.
	refuses []string
}

const (
	realDomain = "s3.test"
	realKey    = "ROOKERYTESTKEY"
	realSecret = "rookery-test-secret"
	realRegion = "eu-central-1"
	realBucket = "real-bucket"
	// realTimeout is the time for filling a bucket on a busy machine.
	realTimeout = 2 * time.Minute
)

var realOrigins = []realOrigin{
	{program: stores.Versitygw, refuses: []string{
		"/", ".", "..", "../up", "a/./b", "a/../b", "trailing/", "tab\tnl\nnul\x00",
	}},
	{program: stores.MinIO, refuses: []string{
		"/", ".", "..", "../up", "a/./b", "a/../b", "dir//file", "tab\tnl\nnul\x00", "\xff\xfe",
	}},
}

// writer fills the origin through the SDK.
type writer struct{ *s3.Client }

func newWriter(t *testing.T, address string) writer {
	transport := &http.Transport{}
	t.Cleanup(transport.CloseIdleConnections)
	endpoint := "http://" + address
	return writer{s3.New(s3.Options{
		BaseEndpoint: &endpoint, UsePathStyle: true, Region: realRegion, HTTPClient: &http.Client{Transport: transport},
		Credentials: credentials.NewStaticCredentialsProvider(realKey, realSecret, ""),
	})}
}

func (w writer) put(ctx context.Context, o pattern.Object) error {
	bucket := realBucket
	_, err := w.PutObject(ctx, &s3.PutObjectInput{
		Bucket: &bucket, Key: &o.Key, Body: bytes.NewReader(o.Bytes(0, o.Size)),
		ContentType: aws.String("text/x-rookery"), ContentEncoding: aws.String("x-pattern"),
		CacheControl: aws.String("max-age=77"), Metadata: map[string]string{"colour": "blue"},
	})
	return err
}

func TestRealOrigins(t *testing.T) {
	for _, r := range realOrigins {
		t.Run(r.program, func(t *testing.T) {
			address := stores.Start(t, stores.Options{
				Program: r.program, AccessKey: realKey, SecretKey: realSecret, Region: realRegion, Domain: realDomain,
			})
			w := newWriter(t, address)
			stores.CreateBucket(t, w.Client, realBucket)
			t.Run("lists", func(t *testing.T) {
				realLists(t, address, connect(t, "http://"+address, func(o *Options) {
					o.Bucket, o.Region, o.AccessKey, o.SecretKey = listBucket, realRegion, realKey, realSecret
				}))
			})
			t.Run("cors", func(t *testing.T) { realCORS(t, w, address) })
			t.Run("stores", func(t *testing.T) { realStore(t, w, address) })
			t.Run("checks", func(t *testing.T) { realChecks(t, address) })
			_, port, _ := net.SplitHostPort(address)
			styles := map[string]func(*Options){
				"path style": func(*Options) {},
				"virtual host": func(o *Options) {
					o.Endpoint, o.PathStyle = "http://"+net.JoinHostPort(realDomain, port), false
					o.Dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
						return (&net.Dialer{}).DialContext(ctx, network, address)
					}
				},
			}
			for name, style := range styles {
				t.Run(name, func(t *testing.T) {
					open := func(secret string) *Client {
						return connect(t, "http://"+address, func(o *Options) {
							o.Bucket, o.Region, o.AccessKey, o.SecretKey = realBucket, realRegion, realKey, secret
							style(o)
						})
					}
					c := open(realSecret)
					t.Run("reads", func(t *testing.T) { realReads(t, w, c) })
					t.Run("refusals", func(t *testing.T) { realRefusals(t, c, open("wrong-secret-wrong-secret")) })
					t.Run("names", func(t *testing.T) { realNames(t, w, c, r.refuses) })
				})
			}
		})
	}
}

func realReads(t *testing.T, w writer, c *Client) {
	ctx := within(t)
	for _, size := range []int64{0, 1, 1000, 5<<20 + 3} {
		o := pattern.Object{Bucket: realBucket, Key: "dir/object", Version: "1", Size: size}
		if err := w.put(ctx, o); err != nil {
			t.Fatal(err)
		}
		key := object.Key{Name: o.Key}
		head, err := c.Head(ctx, key, Call{})
		if err != nil {
			t.Fatal(err)
		}
		whole, err := c.Get(ctx, object.Fetch{Key: key}, Call{})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := o.CheckReader(whole.Body, 0, size); err != nil {
			t.Error(err)
		}
		whole.Body.Close()
		for from, info := range map[string]*object.Info{"HEAD": head, "GET": whole.Info} {
			if info.Size != size || !info.Strong() || info.LastModified.IsZero() || info.Get("Content-Type") != "text/x-rookery" ||
				info.Get("Content-Encoding") != "x-pattern" || info.Get("Cache-Control") != "max-age=77" ||
				info.Get("X-Amz-Meta-Colour") != "blue" {
				t.Errorf("%s of %d bytes: %+v", from, size, info)
			}
		}
		if head.Version != whole.Info.Version {
			t.Errorf("HEAD and GET of %d bytes differ: %s and %s", size, head.ETag, whole.Info.ETag)
		}
		if _, err := c.Get(ctx, object.Fetch{Key: key, IfNoneMatch: head.ETag}, Call{}); !errors.Is(err, object.ErrNotModified) {
			t.Error(err)
		}
		if size > 0 {
			realPart(t, c, o, head.ETag)
		}
	}
}

// realPart reads a part of a pinned version, and checks that another version is gone.
func realPart(t *testing.T, c *Client, o pattern.Object, etag string) {
	f := object.Fetch{Key: object.Key{Name: o.Key}, From: o.Size / 2, To: o.Size, IfMatch: etag}
	part, err := c.Get(within(t), f, Call{})
	if err != nil {
		t.Fatal(err)
	}
	defer part.Body.Close()
	if _, err := o.CheckReader(part.Body, f.From, f.To); err != nil || part.Size != o.Size {
		t.Error(part.Size, err)
	}
	f.IfMatch = `"0123456789abcdef0123456789abcdef"`
	if _, err := c.Get(within(t), f, Call{}); !errors.Is(err, object.ErrGone) {
		t.Error(err)
	}
}

func realRefusals(t *testing.T, c, wrong *Client) {
	_, none := c.Get(within(t), object.Fetch{Key: object.Key{Name: "none"}}, Call{})
	_, noneHead := c.Head(within(t), object.Key{Name: "none"}, Call{})
	_, denied := wrong.Get(within(t), object.Fetch{Key: object.Key{Name: "dir/object"}}, Call{})
	_, deniedHead := wrong.Head(within(t), object.Key{Name: "dir/object"}, Call{})
	cases := []struct {
		err    error
		status int
		code   string
	}{
		{none, 404, "NoSuchKey"},
		{noneHead, 404, ""},
		{denied, 502, "SignatureDoesNotMatch"}, // the node's own fault
		{deniedHead, 502, "SignatureDoesNotMatch"},
	}
	for _, want := range cases {
		got := asOriginError(want.err)
		if got == nil || got.Status != want.status || got.Code != want.code {
			t.Errorf("%v, want %d %s", want.err, want.status, want.code)
		}
	}
}

func realNames(t *testing.T, w writer, c *Client, refuses []string) {
	bucket := realBucket
	for name := range names {
		if slices.Contains(refuses, name) {
			continue
		}
		o := pattern.Object{Bucket: realBucket, Key: name, Size: 100}
		if err := w.put(within(t), o); err != nil {
			t.Errorf("%q cannot be put: %v", name, err)
			continue
		}
		got, err := c.Get(within(t), object.Fetch{Key: object.Key{Name: name}}, Call{})
		if err != nil {
			t.Errorf("%q: %v", name, err)
			continue
		}
		if _, err := o.CheckReader(got.Body, 0, o.Size); err != nil {
			t.Errorf("%q: %v", name, err)
		}
		got.Body.Close()
		// Otherwise "b" would block "b/b/b" in a file system.
		if _, err := w.DeleteObject(within(t), &s3.DeleteObjectInput{Bucket: &bucket, Key: &name}); err != nil {
			t.Errorf("%q cannot be deleted: %v", name, err)
		}
	}
}
