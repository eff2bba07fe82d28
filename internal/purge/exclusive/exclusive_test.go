package exclusive

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/purge/council"
)

type register struct {
	err error
	got string // the last call
}

func (r *register) SetExclusive(_ context.Context, buckets map[council.ExclusiveBucket]bool) error {
	r.got = fmt.Sprint(buckets)
	return r.err
}

func TestABucketIsDistrustedUntilTheCouncilHasIt(t *testing.T) {
	state, r, id := purge.NewState(), new(register), [16]byte{1}
	state.Join(id)
	cached := state.PurgeIndex()
	state.Pass(1)
	on := []Bucket{{ExclusiveBucket: council.ExclusiveBucket{Name: "b"}}}
	b := New(state, r, slog.New(slog.DiscardHandler), on)
	for _, step := range []struct {
		what       string
		configured []Bucket
		err        error
		call       string
		want       purge.Validity
	}{
		{what: "a start without a lease", configured: on, want: purge.Suspect},
		{what: "the first lease", configured: on, call: "map[{b 0}:false]"},
		{what: "an equal file", configured: on},
		{what: "another profile", call: "map[]"},
		{what: "the profile again", configured: on, err: council.ErrNoCouncil, call: "map[{b 0}:true]", want: purge.Suspect},
		{what: "the next attempt", configured: on, call: "map[{b 0}:true]"},
		{what: "afterwards", configured: on},
	} {
		r.got, r.err = "", step.err
		b.Follow(t.Context(), step.configured)
		if got := state.Judge(object.Key{Bucket: "b", Name: "k"}, nil, cached); got != step.want || r.got != step.call {
			t.Errorf("%s: got the validity %d and the call %q, want %d and %q", step.what, got, r.got, step.want, step.call)
		}
		state.Grant(id, time.Now(), time.Hour)
	}
}
