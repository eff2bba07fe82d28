package advice

import (
	"strings"
	"testing"

	"rookery/internal/cost/forecast"
	"rookery/internal/object"
)

// A remedy for reads saves nothing for S3 clients unless it chooses a lifetime, and it must say what that gives up.
func TestRemediesChooseALifetimeWhereS3ConfirmsReads(t *testing.T) {
	for cause := range subjects {
		if cause == object.CauseWritten || cause == object.CauseRepeatedList { // these save bytes, or lists
			continue
		}
		s := Settings{FollowsClients: true, AsksForPermissions: true, Freshness: object.Freshness{OnHead: object.ConfirmAlways}}
		r := remediesFor(cause, &s, &bucket{}, &forecast.Counts{})[0]
		chooses := strings.Contains(r.action, "freshness.default: ") || strings.HasPrefix(r.action, "Set buckets[].cache.freshness.override")
		if !chooses || !strings.Contains(r.givesUp, lostUpdates) {
			t.Errorf("%s: got %q and %q, want a lifetime and its risk", r.subject, r.action, r.givesUp)
		}
		chosen := Settings{Freshness: object.Freshness{IsPreset: true}}
		for _, r := range remediesFor(cause, &chosen, &bucket{}, &forecast.Counts{}) {
			if strings.Contains(r.action+r.givesUp, "S3 client") {
				t.Errorf("%s: with a chosen lifetime, got %q and %q, want nothing on confirmed reads", r.subject, r.action, r.givesUp)
			}
		}
	}
}
