package object

import (
	"math/rand/v2"
	"net/http"
	"testing"
	"time"
)

func TestDatesAreThoseOfNetHTTP(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 20_000 {
		at := time.Unix(random.Int64N(1<<39)-1<<37, 0).In(time.FixedZone("", 3600)) // the years -2385 to 15035
		want := at.UTC().Format(http.TimeFormat)
		if got := string(AppendDate([]byte("Date: "), at)); got != "Date: "+want {
			t.Fatalf("%q, want %q", got, want)
		}
		valid, err := http.ParseTime(want)
		if got, ok := parseUsualDate(want); ok != (err == nil) || !got.Equal(valid) {
			t.Fatalf("%q is parsed as %s, %t, want %s, %v", want, got, ok, valid, err)
		}
	}
}

func TestInvalidDatesAreNotParsed(t *testing.T) {
	const date = "Thu, 29 Feb 2024 23:59:50 GMT"
	for i := range len(date) {
		for c := range 256 {
			for _, rest := range []string{"", date[i:], date[i+1:]} {
				text := date[:i] + string([]byte{byte(c)}) + rest
				want, err := http.ParseTime(text)
				if got, ok := parseUsualDate(text); ok && (err != nil || !got.Equal(want)) {
					t.Errorf("%q is parsed as %s, want %s, %v", text, got, want, err)
				}
			}
		}
	}
}
