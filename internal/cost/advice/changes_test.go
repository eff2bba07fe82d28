package advice

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/cost/savings"
	"rookery/internal/object"
)

// The names of folders in a test stand for these accounts too.
const top, rest = "", "(rest)"

// withChanges has 1,000 avoidable requests of a cause in each folder, and the further counts that the map gives it.
func withChanges(cause object.Cause, s Settings, folders map[string]savings.Counts) *Input {
	in := input(nil, 0, s)
	in.Sum, in.Prices.Get = savings.Sum{0: {}}, 1
	for folder, counts := range folders {
		counts.AddCaused(cause, savings.Caused{Requests: 1000, Avoidable: 1000})
		account := savings.Account{Bucket: "b", Prefix: folder}
		if folder == rest {
			account = savings.Account{Bucket: "b", Rest: true}
		}
		in.Sum[0][account] = counts
	}
	return in
}

func changed() (c savings.Counts) {
	c.AddCaused(object.CauseChanged, savings.Caused{Requests: 1})
	return c
}

// unstated is the freshness of a file that states none.
var unstated = object.Freshness{Basis: object.Unstated, Default: time.Hour}

var advisedValue = regexp.MustCompile(`[Ss]et buckets\[\]\.cache\.(\S+: \w+)`)

// valuesOf returns the first key and value that each piece advises.
func valuesOf(pieces []Piece) (all []string) {
	for _, p := range pieces {
		all = append(all, advisedValue.FindStringSubmatch(p.Text)[1])
	}
	return all
}

func TestTheSafestAdviceComesFirst(t *testing.T) {
	const exclusive, followed, day = "profile: exclusive", "profile: followed", "ttl: 24h"
	anHour, strict := object.Freshness{Basis: object.UpperBound, Default: time.Hour}, object.Freshness{IsPreset: true}
	for name, c := range map[string]struct {
		cause object.Cause
		s     Settings
		want  []string
	}{
		"the only writer": {
			object.CauseConfirmed, Settings{HasWrites: true, MayStream: true, Freshness: unstated}, []string{exclusive, "ttl: 1h"},
		},
		"perhaps MinIO": {object.CauseConfirmed, Settings{MayStream: true, Freshness: unstated}, []string{followed, "ttl: 1h"}},
		"strict with a queue": {
			object.CauseNoLifetime, Settings{HasWrites: true, IsStrict: true, HasQueue: true, Freshness: strict}, []string{followed, day},
		},
		"AWS without a queue": {object.CauseNoLifetime, Settings{Freshness: strict}, []string{day}},
		"rare reads":          {object.CauseExpired, Settings{MayStream: true, Freshness: unstated}, []string{day}},
		"a default": {
			object.CauseExpired, Settings{Freshness: object.Freshness{Default: time.Hour}}, []string{"freshness.default: 24h"},
		},
		"404s":             {object.CauseMissing, Settings{MayStream: true}, []string{followed, "freshness.negative_404: 5m"}},
		"immutable":        {object.CauseMissing, Settings{MayStream: true, IsImmutable: true}, []string{"freshness.negative_404: 5m"}},
		"an hour already":  {object.CauseExpired, Settings{MayStream: true, Freshness: anHour}, []string{day}},
		"chosen meanwhile": {object.CauseConfirmed, Settings{MayStream: true, Freshness: anHour}, nil},
	} {
		got, _ := Give(withChanges(c.cause, c.s, map[string]savings.Counts{"a/": {savings.Writes: 1}}))
		if !slices.Equal(valuesOf(got), c.want) {
			t.Errorf("%s: got %q, want %q", name, valuesOf(got), c.want)
		}
		for _, p := range got {
			hasTTL := c.cause != object.CauseMissing || p.Setting == "cache.profile"
			if hasTTL && !strings.Contains(p.Text, exclusive) && strings.Count(p.GivesUp, lostUpdates) != 1 {
				t.Errorf("%s: got %q, want one warning of lost updates", name, p.GivesUp)
			}
		}
	}
}

func TestALifetimeIsOnlyForFoldersWithoutChanges(t *testing.T) {
	type folders = map[string]savings.Counts
	for name, c := range map[string]struct {
		folders folders
		s       Settings
		want    []string
	}{
		"another folder":         {folders: folders{"a/": {}, "ab/": changed()}, want: []string{"a/"}},
		"another writer":         {folders: folders{"a/": {}, "b/": {savings.UnseenChanges: 1}}, want: []string{"a/"}},
		"the top":                {folders: folders{"a/": {}, top: changed()}, want: []string{"a/"}},
		"a subfolder":            {folders: folders{"a/": {}, "a/b/c/": changed(), "a/d/": {}}, want: []string{"a/d/"}},
		"all folders":            {folders: folders{"a/": changed()}},
		"an unknown folder":      {folders: folders{"a/": {}, rest: changed()}},
		"a name like a pattern":  {folders: folders{"*/": {}, "b/": changed()}},
		"the pointers of tables": {folders: folders{"a/": {}, "b/": changed()}, s: Settings{HasProfileRules: true}},
		"a present rule": {
			folders: folders{"a/": {}, "b/": changed()}, s: Settings{Rules: object.FreshnessRules{{Match: "a/*"}}},
		},
	} {
		c.s.Freshness = unstated
		c.s.Freshness.OnHead = object.ConfirmAlways
		for _, cause := range lifetimeCauses {
			if cause == object.CauseMissing {
				continue
			}
			got, notes := Give(withChanges(cause, c.s, c.folders))
			if c.want == nil {
				if len(got) > 0 || len(notes) != 1 || !strings.Contains(notes[0], " USD a month. No TTL is advised") {
					t.Errorf("%s: got %+v and %q, want only a note with the cost", name, got, notes)
				}
				continue
			}
			if len(got) != 1 || !slices.Equal(got[0].Folders, c.want) || got[0].Saving != 1 ||
				!strings.Contains(got[0].Text, `match: "`+c.want[0]+`*"`) ||
				strings.Contains(got[0].Text, "cache.freshness.") || strings.Contains(got[0].Text, "cache.ttl") {
				t.Errorf("%s: got %+v, want only a rule for %q, and its saving", name, got, c.want)
			}
		}
	}
}

var advisesLifetime = regexp.MustCompile(`(ttl|default|fresh|negative_404|on_head|immutable)(:| to) |profile: exclusive`)

func TestNoOtherAdviceNamesALifetimeForChangingObjects(t *testing.T) {
	s := Settings{FollowsClients: true, AsksForPermissions: true, Freshness: unstated}
	for cause := range subjects {
		got, _ := Give(withChanges(cause, s, map[string]savings.Counts{"a/": changed()}))
		if slices.ContainsFunc(got, func(p Piece) bool { return strings.Contains(p.Text, ".ttl") }) {
			t.Errorf("%s: got %+v, want no lifetime", subjects[cause], got)
		}
	}
}

func TestAFollowedBucketGetsNoLifetime(t *testing.T) {
	for _, hasFallenBack := range []bool{false, true} {
		s := Settings{
			IsFollowed: true, HasFallenBack: hasFallenBack, HasProfile: true, HasWrites: true, MayStream: true,
			Freshness: object.Freshness{IsPreset: true, Default: time.Hour, NotFound: time.Hour},
		}
		for _, cause := range slices.Sorted(maps.Keys(subjects)) {
			got, _ := Give(withChanges(cause, s, map[string]savings.Counts{"a/": {savings.Writes: 1}}))
			if slices.ContainsFunc(got, func(p Piece) bool { return advisesLifetime.MatchString(p.Text) }) {
				t.Errorf("%s: got %+v, want no lifetime", subjects[cause], got)
			}
			want := hasFallenBack && (cause == object.CauseNoLifetime || cause == object.CauseMissing)
			if mends := len(got) == 1 && strings.Contains(got[0].Text, "Repair its subscription"); mends != want {
				t.Errorf("%s: got %+v, want the advice to mend the subscription: %t", subjects[cause], got, want)
			}
		}
	}
}

func TestAFollowedBucketIsAdvisedToCacheItsLists(t *testing.T) {
	for lists, want := range map[time.Duration]bool{0: true, time.Minute: true, time.Hour: false} {
		s := Settings{IsFollowed: true, HasProfile: true, Lists: lists, Freshness: object.Freshness{IsPreset: true, Default: time.Hour}}
		in := withChanges(object.CauseRepeatedList, s, map[string]savings.Counts{"a/": {savings.Writes: 1}})
		in.Prices.List = 1
		got, _ := Give(in)
		isAdvised := len(got) == 1 && strings.Contains(got[0].Text, "lists: 1h") && strings.Contains(got[0].GivesUp, "until the event")
		if isAdvised != want {
			t.Errorf("with lists of %v, got %+v, want the advice: %t", lists, got, want)
		}
	}
}
