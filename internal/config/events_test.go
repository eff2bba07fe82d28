package config

import "testing"

func TestSameS3(t *testing.T) {
	at := func(name, endpoint, bucket, identity string) Bucket {
		b := Bucket{Name: name, Identity: identity}
		b.S3.Endpoint, b.S3.Bucket = endpoint, bucket
		return b
	}
	c := &Config{Buckets: []Bucket{
		at("written", "http://one", "data", "id"), at("twin", "http://one", "data", ""), at("*", "http://one", "*", ""),
		at("elsewhere", "http://two", "data", ""), at("alias", "http://two", "data", "id"),
	}}
	for name, want := range map[string]bool{"twin": true, "data": true, "alias": true, "elsewhere": false, "other": false} {
		if got := c.SameS3(c.Views(), "written", name); got != want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
