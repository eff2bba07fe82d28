package advice

import (
	"strings"
	"testing"
	"time"

	"rookery/internal/cost/forecast"
	"rookery/internal/object"
)

// Without a TTL, a remedy for reads saves nothing unless it sets one, and it must say what that gives up.
func TestRemediesSetAMissingTTL(t *testing.T) {
	for cause := range subjects {
		if cause == object.CauseWritten || cause == object.CauseRepeatedList { // these save bytes, or lists
			continue
		}
		s := Settings{FollowsClients: true, AsksForPermissions: true, Freshness: unstated}
		s.Freshness.OnHead = object.ConfirmAlways
		r := remediesFor(cause, &s, &bucket{}, &forecast.Counts{})[0]
		chooses := strings.Contains(r.action, "cache.ttl: ") || strings.HasPrefix(r.action, "Set buckets[].cache.freshness.override")
		if !chooses || !strings.Contains(r.givesUp, lostUpdates) {
			t.Errorf("%s: got %q and %q, want a TTL and its risk", r.subject, r.action, r.givesUp)
		}
		chosen := Settings{Freshness: object.Freshness{IsPreset: true}}
		for _, r := range remediesFor(cause, &chosen, &bucket{}, &forecast.Counts{}) {
			if strings.Contains(r.action+r.givesUp, "Without a TTL") {
				t.Errorf("%s: with a profile, got %q and %q, want nothing on a missing TTL", r.subject, r.action, r.givesUp)
			}
		}
	}
}

func TestRemediesNameTheKeysThatTakeEffect(t *testing.T) {
	minute := object.Freshness{Basis: object.UpperBound, Default: time.Minute}
	longAbsences, zero := minute, object.Freshness{Basis: object.Unstated}
	longAbsences.NotFound = time.Hour
	capped := object.Freshness{Max: object.Windows{Fresh: new(time.Duration)}}
	for name, c := range map[string]struct {
		cause object.Cause
		s     Settings
		want  string // "" for no remedy
	}{
		"an expired ttl":       {object.CauseExpired, Settings{Freshness: minute}, "Set buckets[].cache.ttl: 24h"},
		"an override":          {object.CauseNoCache, Settings{Freshness: minute}, "Also raise buckets[].cache.ttl to 24h"},
		"404s":                 {object.CauseMissing, Settings{Freshness: minute}, "Also raise buckets[].cache.ttl to 5m"},
		"404s that ttl caps":   {object.CauseMissing, Settings{Freshness: longAbsences}, "Raise buckets[].cache.ttl to 5m"},
		"404s under max.fresh": {object.CauseMissing, Settings{Freshness: capped}, ""},
		"a default of 0s":      {object.CauseConfirmed, Settings{Freshness: zero}, "cache.ttl: 1h in place of the default"},
		"a rule's default of 0s": {
			object.CauseConfirmed,
			Settings{Freshness: minute, Rules: object.FreshnessRules{{Match: "a*", Freshness: zero}}},
			"rules[].ttl: 1h in place of",
		},
		"a default beside a profile": {
			object.CauseExpired,
			Settings{Freshness: object.Freshness{IsPreset: true, Default: time.Minute}, OwnKeys: []string{"freshness.default"}},
			"Set buckets[].cache.freshness.default: 24h",
		},
	} {
		got := remediesFor(c.cause, &c.s, &bucket{}, &forecast.Counts{})
		if (len(got) == 0) != (c.want == "") || len(got) > 0 && !strings.Contains(got[0].action, c.want) {
			t.Errorf("%s: got %+v, want %q", name, got, c.want)
		}
	}
}
