package s3client

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"rookery/internal/object"
)

// connectToEvery returns a client of object.Every without an endpoint, all of whose connections lead to the handler.
func connectToEvery(t *testing.T, s3 http.HandlerFunc) *Client {
	server := httptest.NewTLSServer(s3)
	t.Cleanup(server.Close)
	c := connect(t, "", func(o *Options) {
		withRoom(t)(o)
		o.Name, o.Bucket, o.Region, o.PathStyle = object.Every, object.Every, "us-east-2", false
		o.Dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, server.Listener.Addr().String())
		}
	})
	c.http.Proxy, c.http.TLSClientConfig = nil, &tls.Config{InsecureSkipVerify: true}
	return c
}

func bucketPage(name, token string) string {
	return "<ListAllMyBucketsResult><Buckets><Bucket><Name>" + name +
		"</Name></Bucket></Buckets><ContinuationToken>" + token + "</ContinuationToken></ListAllMyBucketsResult>"
}

// TestTheFirstRequestFindsTheRegion sends each kind of request to a bucket that the client has not used before.
func TestTheFirstRequestFindsTheRegion(t *testing.T) {
	key := object.Key{Bucket: "far", Name: "k"}
	for name, send := range map[string]func(*Client) error{
		"a read": func(c *Client) error { _, err := c.Head(within(t), key, Call{}); return err },
		"a list": func(c *Client) error {
			_, err := c.Query(within(t), object.Query{Operation: object.ListObjectsV2, Key: object.Key{Bucket: "far"}}, Call{})
			return err
		},
		"an upload": func(c *Client) error {
			w := putOf([]byte("text"))
			w.Key = key
			_, err := c.Write(within(t), w, Call{})
			return err
		},
		"a list of uploads": func(c *Client) error {
			_, err := c.Write(within(t), &object.Write{Method: http.MethodGet, Key: object.Key{Bucket: "far"}, Query: "uploads="}, Call{})
			return err
		},
	} {
		for _, status := range []int{http.StatusMovedPermanently, http.StatusBadRequest} {
			var misdirected atomic.Int32
			c := connectToEvery(t, func(w http.ResponseWriter, r *http.Request) {
				body, _ := io.ReadAll(r.Body)
				switch {
				case r.Host == "s3.us-east-2.amazonaws.com":
					fmt.Fprint(w, bucketPage("far", ""))
				case r.Host != "far.s3.eu-west-2.amazonaws.com" || !strings.Contains(r.Header.Get("Authorization"), "/eu-west-2/"):
					misdirected.Add(1)
					w.Header().Set(bucketRegion, "eu-west-2")
					w.WriteHeader(status)
				case r.Method == http.MethodPut && string(body) != "text":
					t.Errorf("S3 stores %q", body)
				default:
					fmt.Fprint(w, "<ListBucketResult/>")
				}
			})
			if first, second := send(c), send(c); first != nil || second != nil || misdirected.Load() != 1 {
				t.Errorf("%s after a %d: %v, then %v; %d requests to the wrong region", name, status, first, second, misdirected.Load())
			}
		}
	}
}

// AWS refuses a request without a page size from an account that may have many buckets.
func TestBucketsAreListedInPages(t *testing.T) {
	pages := map[string]string{"": bucketPage("one", "2"), "2": bucketPage("two", "3"), "3": bucketPage("three", "3")}
	c := connectToEvery(t, func(w http.ResponseWriter, r *http.Request) {
		if !r.URL.Query().Has("max-buckets") {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		fmt.Fprint(w, pages[r.URL.Query().Get("continuation-token")])
	})
	if names, err := c.listBuckets(within(t), Call{}); err != nil || !slices.Equal(names, []string{"one", "three", "two"}) {
		t.Errorf("%q, %v", names, err)
	}
}
