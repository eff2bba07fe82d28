package sigv4

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

// The times have fields at and just beyond their limits, and every third has one wrong byte.
func TestTimesAreParsedAsByTheLibrary(t *testing.T) {
	random, valid := rand.New(rand.NewPCG(1, 2)), 0
	pick := func(from ...int) int { return from[random.IntN(len(from))] }
	for n := range 50_000 {
		text := fmt.Appendf(nil, "%04d%02d%02dT%02d%02d%02dZ", pick(0, 1900, 2000, 2027, 2028, 9999), pick(0, 1, 2, 4, 12, 13, 99),
			pick(0, 1, 28, 29, 30, 31, 32, 99), pick(0, 9, 23, 24), pick(0, 7, 59, 60), pick(0, 7, 59, 60))
		if n%3 == 0 {
			text[random.IntN(len(text))] = byte(pick('/', ':', '+', '-', ' ', '.', 't', 'z', 0, 0xb0))
		}
		var q signedRequest
		err := q.setTime(string(text))
		want, wantErr := time.Parse(amzTime, string(text))
		if (err == nil) != (wantErr == nil) || err == nil && !q.at.Equal(want) {
			t.Fatalf("%q: got %v, %v; want %v, %v", text, q.at, err, want, wantErr)
		}
		if err == nil {
			valid++
		}
	}
	if valid < 1000 {
		t.Errorf("%d times were valid, want at least 1,000", valid)
	}
}
