package s3client

import (
	"io"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"rookery/internal/object"
)

// realStore stores an object twice, and fails with wrong credentials.
func realStore(t *testing.T, w writer, address string) {
	open := func(secret string) *Store {
		s, err := NewStore(t.Context(), Options{
			Name: "audit_log", Bucket: realBucket, Region: realRegion, Endpoint: "http://" + address,
			PathStyle: true, AccessKey: realKey, SecretKey: secret,
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(s.Close)
		return s
	}
	s, key := open(realSecret), "audit/2026/01/02/a b+c.jsonl"
	for _, text := range []string{"{}\n", "{}\n{}\n"} {
		if err := s.Put(within(t), key, "application/x-ndjson", []byte(text)); err != nil {
			t.Fatal(err)
		}
		bucket := realBucket
		got, err := w.GetObject(within(t), &s3.GetObjectInput{Bucket: &bucket, Key: &key})
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(got.Body)
		got.Body.Close()
		if err != nil || string(body) != text || *got.ContentType != "application/x-ndjson" {
			t.Errorf("%q, %v, %s", body, err, *got.ContentType)
		}
	}
	if err := open("wrong-secret-wrong-secret").Put(within(t), "other", "text/plain", nil); err == nil {
		t.Error("stored with a wrong secret")
	}
	c := connect(t, "http://"+address, func(o *Options) {
		o.Bucket, o.Region, o.AccessKey, o.SecretKey = realBucket, realRegion, realKey, realSecret
	})
	if _, err := c.Head(within(t), object.Key{Name: "other"}, Call{}); err == nil {
		t.Error("the refused object exists")
	}
}
