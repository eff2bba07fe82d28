package validity_test

import (
	"testing"

	"rookery/internal/object"
)

func TestAMotiveHasTheFreshnessRuleOfItsKey(t *testing.T) {
	f := newFixture(t)
	f.bucket.Rules = object.FreshnessRules{{Match: "k"}}
	want := object.Motive{Cause: object.CauseExpired, Cached: f.info, Rules: &f.bucket.Rules[0].Freshness}
	expect(t, "motive", f.Motive(f.key, object.CauseExpired, f.info), want)
}

func TestWhatCausesAMiss(t *testing.T) {
	rules[object.Cause]{
		"the object is not cached":            {nil, object.CauseUncached},
		"the disk accepts no data":            {given{indexFailed}, object.CauseDisk},
		"the object was purged":               {given{purged(byName)}, object.CauseChanged},
		"a purge counts before a failed disk": {given{purged(byName), indexFailed}, object.CauseChanged},
	}.check(t, func(f *fixture) object.Cause { return f.CauseOfMiss(f.key, f.PurgeMark(f.key, f.info).Applied > 0) })
}

func TestWhatCausesARevalidation(t *testing.T) {
	expired := after(lifetime)
	rules[object.Cause]{
		"a contradicting list is a change":            {given{markedSuspect}, object.CauseChanged},
		"a version that is reported gone is a change": {given{reportedGone}, object.CauseChanged},
		"a soft purge is a change":                    {given{softPurged(byName)}, object.CauseChanged},
		"another council is a change":                 {given{fromOtherCouncil}, object.CauseChanged},
		"a change counts before expiry":               {given{expired, reportedGone}, object.CauseChanged},
		"expiry counts before a missing lease":        {given{expired, noLease}, object.CauseExpired},
		"a missing lease counts before no-cache":      {given{noLease, noCache}, object.CauseNoLease},
		"no-cache counts before missing checksums":    {given{noCache, partialInfo}, object.CauseRequested},
		"missing checksums count as uncached":         {given{partialInfo}, object.CauseUncached},
		"any other revalidation confirms a HEAD":      {given{clientsHead}, object.CauseHead},
	}.check(t, func(f *fixture) object.Cause {
		return f.CauseOfRevalidation(f.req, f.stored(), f.IsLeased(f.key), func() bool { return false })
	})
}
