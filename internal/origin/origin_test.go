package origin

import (
	"errors"
	"testing"

	"rookery/internal/object"
	"rookery/internal/origin/s3client"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// Renewed credentials are used by the same connections, with their session token.
func TestRenew(t *testing.T) {
	s3 := s3test.StartPicky(t, 403, "InvalidAccessKeyId")
	s3.Accept("ONE")
	o, err := Open(t.Context(), Protection{},
		Options{Name: "b", Bucket: "b", Endpoint: s3.URL, PathStyle: true, AccessKey: "ONE", SecretKey: "S"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(o.Close)
	read := func() error {
		_, err := o.Head(testkit.Context(t), object.Key{Name: "k"}, object.Attempt{})
		return err
	}
	if err := read(); err != nil {
		t.Fatal(err)
	}
	s3.Accept("TWO")
	if err := read(); !errors.Is(err, s3client.ErrCredentials) {
		t.Errorf("with the old credentials: %v", err)
	}
	o.Renew(0, s3client.Credentials{AccessKey: "TWO", SecretKey: "S", SessionToken: "session"})
	if err := read(); err != nil || o.Refused() != "" {
		t.Errorf("with the new ones: %v, %q", err, o.Refused())
	}
	if got := *s3.Session.Load(); got != "session" {
		t.Errorf("session token %q", got)
	}
}
