package neighbours

import (
	"net/http"
	"slices"
	"strings"

	"rookery/internal/testkit"
)

// causeGuesses lets all clients list the cold bucket, and then read in that order up to the first object of the second
// folder. The node fetches the next objects ahead, so the rest of the visit reads guessed objects.
func (v *visit) causeGuesses() {
	const lead = 5
	v.t.Cleanup(v.checkGuesses)
	sorted := slices.SortedFunc(slices.Values(v.pair.objects), func(a, b stored) int { return strings.Compare(a.path(), b.path()) })
	for _, one := range expand(v.pair.bucket, sorted[:lead], []string{"?list-type=2", v.pair.features[0].directWays()[0]}) {
		for _, c := range v.clients {
			v.send(v.t, v.Address, read{way: one, client: c})
		}
	}
	if len(v.pair.features) == 1 || v.pair.features[0].hides != "" {
		testkit.Until(v.t, "the node guesses the next object", func() bool { return v.getsAtS3(sorted[lead]) > 0 })
	}
}

// checkGuesses checks that the node has fetched no hidden object.
func (v *visit) checkGuesses() {
	for _, o := range objectsIn(v.pair.features[0].hides) {
		if got := v.getsAtS3(o); got > 0 {
			v.t.Errorf("S3 got %d GETs for the hidden %s, want none", got, o.path())
		}
	}
}

func (v *visit) getsAtS3(o stored) int { return v.S3.Count(http.MethodGet, v.pair.bucket, o.path()) }
