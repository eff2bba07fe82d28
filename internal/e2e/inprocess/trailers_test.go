package inprocess

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit/web"
)

// TestUploadsToAStoreWithoutTrailers sends objects and parts with right, wrong and unknown checksums through a node.
// The store has plain HTTP and refuses trailers, and the node has its default settings.
func TestUploadsToAStoreWithoutTrailers(t *testing.T) {
	var stored sync.Map
	s3 := web.Serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		announced := r.Header.Get("X-Amz-Trailer") + r.Header.Get("Content-Encoding") + r.Header.Get("X-Amz-Sdk-Checksum-Algorithm")
		if err != nil || announced != "" {
			w.WriteHeader(http.StatusNotImplemented)
			return
		}
		stored.Store(r.URL.Path, string(body))
	}))
	c := newCluster(t, 1, func(cfg *config.Config, _ *run.Options) {
		b := &cfg.Buckets[0]
		b.Writes, b.S3.Endpoint = true, s3.URL
		b.Auth = config.BucketAuth{
			Enabled: true, SigV4: []config.SigV4Key{{AccessKey: "AKIDPROXY", SecretKey: signingSecret, Actions: []string{"write"}}},
		}
	})
	signer, want := proxySigner, map[string]any{}
	signer.Payload = "STREAMING-UNSIGNED-PAYLOAD-TRAILER"
	for i, u := range []struct{ content, algorithm, sum, refusal string }{
		{"123456789", "crc32", "y/Q5Jg==", ""},
		{"", "crc32", "AAAAAA==", ""},
		{"123456780", "crc32", "y/Q5Jg==", "BadDigest"},
		{"", "crc32", "y/Q5Jg==", "BadDigest"},
		{strings.Repeat("x", 2*mib), "crc32", "y/Q5Jg==", "BadDigest"},
		{"123456789", "xxhash64", "AAAAAAAAAAA=", "InvalidRequest"},
	} {
		for k, query := range []string{"", "?partNumber=1&uploadId=u"} {
			key, body := fmt.Sprintf("%d-%d", i, k), "0\r\nx-amz-checksum-"+u.algorithm+":"+u.sum+"\r\n\r\n"
			if u.content != "" {
				body = fmt.Sprintf("%x\r\n%s\r\n%s", len(u.content), u.content, body)
			}
			got := web.Do(t, c.Client.Do, http.MethodPut, c.target(0, key).String()+query, web.Body(body), web.Header(
				"Content-Encoding", "aws-chunked", "X-Amz-Decoded-Content-Length", strconv.Itoa(len(u.content)),
				"X-Amz-Trailer", "x-amz-checksum-"+u.algorithm, "X-Amz-Sdk-Checksum-Algorithm", strings.ToUpper(u.algorithm),
			), signer.Sign)
			if want[key] = u.content; u.refusal == "" {
				got.StatusIs(http.StatusOK)
				continue
			}
			want[key] = nil
			got.StatusIs(http.StatusBadRequest).BodyContains(u.refusal)
		}
	}
	s3.Close() // waits for the handlers
	for key, content := range want {
		if got, _ := stored.Load("/" + bucket + "/" + key); got != content {
			t.Errorf("%s: S3 has %.20q, want %.20q", key, got, content)
		}
	}
}
