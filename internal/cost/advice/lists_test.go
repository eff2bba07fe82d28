package advice

import (
	"strings"
	"testing"
	"time"

	"rookery/internal/cost/causes"
	"rookery/internal/cost/savings"
	"rookery/internal/object"
)

var chosenHour = object.Freshness{Default: time.Hour}

// listsEvery returns the advice and the notes for a job that repeats its lists at an interval.
func listsEvery(interval time.Duration, s Settings) string {
	in, inAnHour := input(nil, 500, s), max(0, 1-interval.Hours())
	var c savings.Counts
	c.AddCaused(object.CauseRepeatedList, savings.Caused{
		Requests: 1000, Avoidable: 1000 * inAnHour, ExclusiveOnly: 1000 * (inAnHour - causes.AvoidableIfShared(inAnHour)),
	})
	in.Sum[0][savings.Account{Bucket: "b", Prefix: "dir/"}] = c
	pieces, sentences := Give(in)
	for _, p := range pieces {
		sentences = append(sentences, p.Text, p.GivesUp)
	}
	return strings.Join(sentences, " ")
}

func TestAdviceNamesALifetimeThatSavesTheLists(t *testing.T) {
	const anHour = "lists: 1h if every change of the bucket sends a purge"
	for _, c := range []struct {
		interval, lists time.Duration
		want, saves     string
	}{
		{time.Minute, 0, "lists: 5m.", "saves 80 %"},
		{4 * time.Minute, 0, anHour, "saves 93 %"},
		{10 * time.Minute, 0, anHour, "saves 83 %"},
		{10 * time.Minute, 5 * time.Minute, anHour, "saves 83 %"},
		{time.Hour, 0, "up to 24h", ""},
		{6 * time.Hour, time.Hour, "up to 24h", ""},
	} {
		got := listsEvery(c.interval, Settings{Lists: c.lists, Freshness: chosenHour})
		if !strings.Contains(got, c.want) || !strings.Contains(got, c.saves) || !strings.Contains(got, "mix two versions") {
			t.Errorf("got %q, want %+v with the risk", got, c)
		}
	}
	for _, s := range []Settings{{Lists: longestLists}, {AsksForPermissions: true}} {
		if got := listsEvery(25*time.Hour, s); got != "" {
			t.Errorf("%+v: got %q, want nothing", s, got)
		}
	}
}

func TestAdviceWarnsOfMixedVersionsOnlyWhereTheyCanMix(t *testing.T) {
	preset := object.Freshness{IsPreset: true, IgnoreLifetimes: true}
	for name, c := range map[string]struct {
		settings Settings
		mayMix   bool
	}{
		"no TTL":    {Settings{Freshness: unstated}, false},
		"an hour":   {Settings{Freshness: chosenHour}, true},
		"lakehouse": {Settings{HasProfile: true, HasProfileRules: true, Freshness: preset}, true},
		"immutable": {Settings{IsImmutable: true, Freshness: preset}, false},
		"strict":    {Settings{IsStrict: true, Freshness: preset}, false},
	} {
		got := listsEvery(time.Minute, c.settings)
		if !strings.Contains(got, "cache.lists") || strings.Contains(got, "mix") != c.mayMix {
			t.Errorf("%s: got %q, want advice with the warning: %t", name, got, c.mayMix)
		}
	}
}
