package auth_test

import (
	"context"
	"testing"

	"rookery/internal/auth"
)

// readingKey is a scheme whose only key may read, but not list. It counts its calls.
type readingKey struct{ calls map[auth.Action]int }

func (s readingKey) Identify(_ context.Context, r *auth.Request) (*auth.Identity, error) {
	if s.calls[r.Action]++; r.Action != auth.Read {
		return nil, &auth.Denied{Reason: auth.NoRight}
	}
	return &auth.Identity{Scheme: "key", Subject: "reader"}, nil
}

func TestAGuardOnBehalfVerifiesCredentialsOnceForEachAction(t *testing.T) {
	key := readingKey{calls: map[auth.Action]int{}}
	guard := auth.NewGuard(false, []auth.Scheme{key}, nil).OnBehalfOf(new(auth.Request))
	for _, name := range []string{"a", "b", "c"} {
		if _, err := guard.Authorize(t.Context(), &auth.Request{Action: auth.Read, Name: name}); err != nil {
			t.Errorf("read of %s: got %v, want no error", name, err)
		}
		if _, err := guard.Authorize(t.Context(), &auth.Request{Action: auth.List, Name: name}); err == nil {
			t.Errorf("list of %s: got no error, want a refusal", name)
		}
	}
	if got := key.calls[auth.Read]; got != 1 {
		t.Errorf("got %d verifications for three reads, want 1", got)
	}
}
