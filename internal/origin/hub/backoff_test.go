package hub

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object/hubname"
	"rookery/internal/testkit"
)

// One request hangs or gets a 429, and the Hub would serve all others.
func TestOneFailedRefreshPausesOneRepositoryForTenSeconds(t *testing.T) {
	for name, fail := range map[string]func(context.Context) (*entity, error){
		"a hang": func(ctx context.Context) (*entity, error) { <-ctx.Done(); return nil, ctx.Err() },
		"a 429":  func(context.Context) (*entity, error) { return nil, tooMany(0) },
	} {
		synctest.Test(t, func(t *testing.T) {
			h, err := New(Options{Endpoint: "https://hub.test", Refresh: time.Hour, Now: time.Now})
			testkit.Must(t, err)
			callOf := func(id string) *call {
				return &call{hub: h, name: hubname.Name{Repo: hubname.Repo{Kind: "models", ID: id}}}
			}
			expectSent := func(when, id string, want bool) {
				t.Helper()
				_, err := callOf(id).refresh(t.Context(), func(context.Context) (*entity, error) { return new(entity), nil })
				if (err == nil) != want {
					t.Errorf("%s, %s: %s got %v, want a success: %t", name, when, id, err, want)
				}
			}
			_, _ = callOf("acme/a").refresh(t.Context(), fail)
			expectSent("at once", "acme/b", true)
			time.Sleep(10*time.Second - 1)
			expectSent("just before 10 s", "acme/a", false)
			time.Sleep(time.Nanosecond)
			expectSent("after 10 s", "acme/a", true)
		})
	}
}
