package origin

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// A fault appears with or without a read, and goes away without one.
func TestWatchFollowsTheFaults(t *testing.T) {
	var s3 atomic.Pointer[http.HandlerFunc]
	set := func(h http.HandlerFunc) { s3.Store(&h) }
	missing, right := s3test.Refusing(404, "NoSuchBucket", ""), s3test.Refusing(404, "NoSuchKey", "")
	set(missing)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { (*s3.Load())(w, r) }))
	t.Cleanup(server.Close)
	o, err := Open(t.Context(), Protection{probeEvery: time.Millisecond},
		Options{Name: "route", Bucket: "b", Endpoint: server.URL, PathStyle: true, AccessKey: "A", SecretKey: "S"})
	if err != nil {
		t.Fatal(err)
	}
	defer o.Close()
	await := func(want string) {
		t.Helper()
		for ctx, got := testkit.Context(t), "?"; got != want; {
			select {
			case <-ctx.Done():
				t.Fatalf("the fault is %q, want %q", got, want)
			case <-time.After(time.Millisecond):
			}
			got = ""
			for _, f := range o.Faults() {
				got += f.Symptom
			}
		}
	}
	o.Watch(make(chan struct{}, 1))
	await("NoSuchBucket")
	set(s3test.Refusing(403, "ExpiredToken", ""))
	await("ExpiredToken")
	set(right)
	await("")
	for code, h := range map[string]http.HandlerFunc{
		"NoSuchBucket": missing, "PermanentRedirect": s3test.Refusing(301, "PermanentRedirect",
			""), "InvalidToken": s3test.Refusing(400, "InvalidToken", ""),
	} {
		set(h)
		_, err := o.Get(testkit.Context(t), object.Fetch{Key: object.Key{Name: "k"}}, object.Attempt{})
		failed(t, err)
		await(code)
		set(right)
		await("")
	}
}
