package s3client

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

// TestOwnedBy uses a bucket that belongs to one account, and S3s that do not reveal the owner.
func TestOwnedBy(t *testing.T) {
	for name, c := range map[string]struct {
		without int // S3's status without an expected owner
		err     error
	}{"may list": {200, nil}, "may not list": {403, ErrOwnerUnknown}, "no such bucket": {404, ErrOwnerUnknown}} {
		t.Run(name, func(t *testing.T) {
			requests := 0
			s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
				requests++
				if account := q.Header.Get("X-Amz-Expected-Bucket-Owner"); account != "" && account != "111122223333" {
					w.WriteHeader(http.StatusForbidden)
					return
				}
				w.WriteHeader(c.without)
			}))
			defer s3.Close()
			clock := &clock{at: time.Now()}
			o, err := New(t.Context(), Options{
				Name: "route", Bucket: "b", Endpoint: s3.URL, PathStyle: true, AccessKey: "AKID", SecretKey: "SECRET", Now: clock.now,
			})
			if err != nil {
				t.Fatal(err)
			}
			defer o.Close()
			for range 3 {
				for account, want := range map[string]bool{"111122223333": true, "444455556666": false} {
					if got, err := o.OwnedBy(within(t), "route", account); !errors.Is(err, c.err) || err == nil && got != want {
						t.Errorf("%s: %t, %v", account, got, err)
					}
				}
			}
			if c.err == nil && requests != 3 {
				t.Errorf("S3 was asked %d times, want 3", requests)
			}
		})
	}
}
