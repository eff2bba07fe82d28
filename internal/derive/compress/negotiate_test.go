package compress

import (
	"strings"
	"testing"
)

var offers = []string{"br", "zstd", "gzip"}

var negotiations = map[string]string{
	"":                                 "",
	"gzip":                             "gzip",
	"gzip, deflate, br, zstd":          "br",
	"GZip ,\tZSTD":                     "zstd",
	"x-gzip":                           "gzip",
	"deflate, brotli":                  "",
	"br;q=0.5, gzip ; Q=0.501":         "gzip",
	"br;q=0, zstd;q=0.000":             "",
	"br;q=0.001":                       "br",
	"*":                                "br",
	"*, br;q=0":                        "zstd",
	"*;q=0":                            "",
	"gzip, *;q=0":                      "gzip",
	"identity":                         "",
	"identity;q=0":                     "",
	"identity, gzip;q=0.9":             "",
	"identity, gzip;q=1.":              "gzip",
	"br;q=.1,zstd;q=0.1,gzip;q=0.1, *": "",
	"br;q=2, zstd;q=1.001, gzip;q=0.1": "gzip",
	"br;q=0.x, zstd;v=1, gzip;q=":      "",
}

func TestNegotiate(t *testing.T) {
	for accept, want := range negotiations {
		got := ""
		if i := negotiate(accept, offers); i >= 0 {
			got = offers[i]
		}
		if got != want {
			t.Errorf("%q gives %q, want %q", accept, got, want)
		}
	}
	if n := testing.AllocsPerRun(10, func() { negotiate("gzip, deflate, br;q=0.9, zstd", offers) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func FuzzNegotiate(f *testing.F) {
	for accept := range negotiations {
		f.Add(accept)
	}
	f.Fuzz(func(t *testing.T, accept string) {
		i := negotiate(accept, offers)
		if i >= 0 && !strings.Contains(accept, "*") && !strings.Contains(strings.ToUpper(accept), strings.ToUpper(offers[i])) {
			t.Errorf("%q gives %s", accept, offers[i])
		}
	})
}
