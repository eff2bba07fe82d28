package advice

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/cost/forecast"
	"rookery/internal/cost/savings"
	"rookery/internal/object"
)

// input has repeated lists in some folders, of which 96 % are avoidable, and other requests that cost as much as
// otherLists.
func input(lists map[string]uint64, otherLists uint64, s Settings) *Input {
	sum := savings.Sum{0: {}}
	for folder, n := range lists {
		var c savings.Counts
		c.AddCaused(object.CauseRepeatedList, savings.Caused{Requests: n, Avoidable: 0.96 * float64(n)})
		sum[0][savings.Account{Bucket: "b", Prefix: folder}] = c
	}
	other := savings.Counts{savings.Writes: 1}
	other.AddCaused(object.CauseList, savings.Caused{Requests: otherLists})
	sum[0][savings.Account{Bucket: "b", Rest: true}] = other
	return &Input{
		Sum: sum, Prices: savings.Prices{List: 10}, Currency: "USD", Hours: 73,
		Settings: func(string) (Settings, bool) { return s, true },
	}
}

func TestAdviceNamesFoldersAndAmounts(t *testing.T) {
	in := input(map[string]uint64{"docker/": 2000, "a\"\n/": 1000, "rare/": 100}, 0, Settings{HasWrites: true})
	const want = `Listings that repeated an unchanged page in b, above all under "docker/" and "a\"\n/", cost 310.00 USD a month. ` +
		`If all writers use the cluster, set buckets[].cache.profile: exclusive. That saves 96 % of this, or 297.60 USD a month.`
	if got, _ := Give(in); len(got) != 1 || got[0].Text != want || !slices.Equal(got[0].Folders, []string{"docker/", "a\"\n/"}) {
		t.Errorf("got %+v, want %s", got, want)
	}
	in.Hours = 0.5
	if got, _ := Give(in); got[0].SavingPerMonth != nil || !strings.HasSuffix(got[0].Text, "29.76 USD so far.") {
		t.Errorf("after half an hour, got %+v, want no amount for a month", got)
	}
}

func TestNoAdvice(t *testing.T) {
	many := map[string]uint64{"dir/": 1000}
	removed := input(many, 0, Settings{})
	removed.Settings = func(string) (Settings, bool) { return Settings{}, false }
	for name, in := range map[string]*Input{
		"a small cause":          input(many, 20_000, Settings{}),
		"it is followed already": input(many, 0, Settings{HasWrites: true, IsExclusive: true}),
		"lists last long":        input(many, 0, Settings{Lists: savings.AdvisedShared}),
		"lists cannot be cached": input(many, 0, Settings{AsksForPermissions: true}),
		"strict with long lists": input(many, 0, Settings{HasWrites: true, IsStrict: true, Lists: savings.AdvisedShared}),
		"a removed bucket":       removed,
	} {
		if pieces, tooFew := Give(in); len(pieces)+len(tooFew) > 0 {
			t.Errorf("%s: got %+v and %q, want nothing", name, pieces, tooFew)
		}
	}
}

func TestABucketThatMayNotBeExclusiveGetsLongerLifetimes(t *testing.T) {
	settings := map[object.Cause]string{
		object.CauseExpired: "cache.freshness.default", object.CauseNoLifetime: "cache.freshness.default",
		object.CauseMaxAge: "cache.freshness.override.fresh", object.CauseNoCache: "cache.freshness.override.fresh",
		object.CauseHead: "cache.freshness.on_head", object.CauseMissing: "cache.freshness.negative_404",
		object.CauseRepeatedList: "cache.lists",
	}
	for name, c := range map[string]struct {
		counts   savings.Counts
		isStrict bool
	}{
		"no write has passed": {},
		"another writer":      {counts: savings.Counts{savings.Writes: 100, savings.UnseenChanges: 1}},
		"a strict bucket":     {counts: savings.Counts{savings.Writes: 100}, isStrict: true},
	} {
		for cause, want := range settings {
			in := input(nil, 0, Settings{HasWrites: true, IsStrict: c.isStrict, Freshness: object.Freshness{OnHead: object.ConfirmAlways}})
			counts := c.counts
			counts.AddCaused(cause, savings.Caused{Requests: 1000, Avoidable: 900})
			in.Sum[0][savings.Account{Bucket: "b", Rest: true}], in.Prices.Get = counts, 1
			if counts[savings.UnseenChanges] > 0 && strings.HasPrefix(want, "cache.freshness.") && cause != object.CauseMissing {
				if got, _ := Give(in); len(got) > 0 {
					t.Errorf("%s: got %+v, want no lifetime for objects that change", name, got)
				}
			} else if got, _ := Give(in); len(got) != 1 || got[0].Setting != want || strings.Contains(got[0].Text, "exclusive") {
				t.Errorf("%s: got %+v, want only %s", name, got, want)
			}
		}
	}
}

func TestOnlyExclusiveSavesItsOwnPart(t *testing.T) {
	for _, cause := range []object.Cause{object.CauseNoLifetime, object.CauseMissing, object.CauseRepeatedList} {
		for writes, want := range []string{"saves 60 %", "saves 90 %"} {
			in := input(nil, 0, Settings{HasWrites: true})
			counts := savings.Counts{savings.Writes: uint64(writes)}
			counts.AddCaused(cause, savings.Caused{Requests: 1000, Avoidable: 900, ExclusiveOnly: 300})
			in.Sum[0][savings.Account{Bucket: "b", Rest: true}], in.Prices.Get = counts, 1
			if got, _ := Give(in); len(got) == 0 || !strings.Contains(got[0].Text, want) {
				t.Errorf("after %d writes, got %+v, want %q", writes, got, want)
			}
		}
	}
}

func TestSmallestDiskThatAvoidsMostEvictions(t *testing.T) {
	for misses, want := range map[[6]float64]string{
		{}:                          "cannot say yet",
		{9, 9, 1100, 200, 100, 100}: "2 times", {9, 9, 1100, 900, 250, 100}: "4 times", {9, 9, 1100, 1100, 1100, 100}: "8 times",
	} {
		f := forecast.Counts{Part: forecast.Part{Misses: misses}}
		if got := largerDisks(&f).action; !strings.Contains(got, want) {
			t.Errorf("misses %v: got %q, want %s", misses, got, want)
		}
	}
}

func TestAdviceNamesTheMemoryForLists(t *testing.T) {
	s := Settings{HasWrites: true, IsExclusive: true, MemoryForLists: 2 << 30}
	_, notes := Give(input(map[string]uint64{"dir/": 1000}, 0, s))
	if len(notes) != 1 || !strings.Contains(notes[0], "cache.memory: 2048MiB") {
		t.Errorf("got %q, want the memory", notes)
	}
}

// Only cache.disk belongs to the node. At the top of the file, a bucket's key is an error or affects all buckets.
func TestAdviceGivesWholePaths(t *testing.T) {
	keys := regexp.MustCompile(`[\w\[\]]+(\.\w+)+`)
	own := []string{"lists", "freshness.default", "freshness.on_head", "freshness.negative_404"}
	var capped Settings
	capped.Freshness.Max.Fresh = new(time.Second)
	others := Settings{MayStream: true, FollowsClients: true, AsksForPermissions: true, OwnKeys: own}
	others.Freshness.OnHead = object.ConfirmAlways
	for _, s := range []Settings{
		{},
		capped,
		others,
		{HasWrites: true, OwnKeys: own},
		{HasWrites: true, IsExclusive: true, OwnKeys: own},
		{IsFollowed: true, HasFallenBack: true},
	} {
		for cause := range subjects {
			for _, r := range remediesFor(cause, &s, &bucket{total: savings.Counts{savings.Writes: 1}}, &forecast.Counts{}) {
				isPartial := func(key string) bool { return key != "cache.disk" && !strings.HasPrefix(key, "buckets[].") }
				if !strings.Contains(r.action, r.setting) || slices.ContainsFunc(keys.FindAllString(r.action, -1), isPartial) {
					t.Errorf("got %q, want %s and all other keys with their whole paths", r.action, r.setting)
				}
			}
		}
	}
}
