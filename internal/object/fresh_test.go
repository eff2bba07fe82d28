package object

import (
	"slices"
	"testing"
	"time"
)

func TestLifetime(t *testing.T) {
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	policy := Freshness{Default: time.Hour, StaleWhileRevalidate: time.Minute, StaleIfError: 24 * time.Hour}
	plain := Lifetime{Keep: true, Fresh: time.Hour, StaleWhileRevalidate: time.Minute, StaleIfError: 24 * time.Hour}
	with := func(change func(*Lifetime)) Lifetime { l := plain; change(&l); return l }
	strict := func(d time.Duration) Lifetime { return Lifetime{Keep: true, Fresh: d, Strict: true} }
	// With a lifetime from the origin, the default of stale-while-revalidate does not apply.
	said := func(d time.Duration) Lifetime { return Lifetime{Keep: true, Fresh: d, StaleIfError: 24 * time.Hour} }
	cases := []struct {
		name   string
		header []Field
		want   Lifetime
	}{
		{"silent origin", nil, plain},
		{"max-age", []Field{{"Cache-Control", "max-age=60"}}, said(time.Minute)},
		{"quoted max-age", []Field{{"Cache-Control", `max-age="60"`}}, said(time.Minute)},
		{"s-maxage goes first, either order", []Field{{"Cache-Control", "s-maxage=5, max-age=60"}}, strict(5 * time.Second)},
		{
			"s-maxage goes first, last in line",
			[]Field{{"Cache-Control", "max-age=60, must-revalidate, s-maxage=5"}},
			strict(5 * time.Second),
		},
		{"no-cache beats max-age", []Field{{"Cache-Control", "max-age=60"}, {"Cache-Control", "No-Cache"}}, strict(0)},
		{"must-revalidate", []Field{{"Cache-Control", "must-revalidate"}}, strict(time.Hour)},
		{"no-store", []Field{{"Cache-Control", "no-store"}}, with(func(l *Lifetime) { l.Keep = false })},
		{"private", []Field{{"Cache-Control", "private"}}, with(func(l *Lifetime) { l.Keep = false })},
		{"Vary: *", []Field{{"Vary", "Origin, *"}}, with(func(l *Lifetime) { l.Keep = false })},
		{"Vary", []Field{{"Vary", "Origin"}}, plain},
		{"a lifetime that is no number has passed", []Field{{"Cache-Control", "max-age=-5"}}, said(0)},
		{"s-maxage without a number", []Field{{"Cache-Control", "max-age=60, s-maxage"}}, strict(0)},
		{"the first of two counts", []Field{{"Cache-Control", "max-age=60, max-age=5"}}, said(time.Minute)},
		{"no-cache that names fields", []Field{{"Cache-Control", `no-cache="set-cookie, max-age=60"`}}, strict(0)},
		{"commas in quotes", []Field{{"Cache-Control", `ext="a, no-store, \", private", max-age=60`}}, said(time.Minute)},
		{"must-understand", []Field{{"Cache-Control", "must-understand, no-store, max-age=60"}}, said(time.Minute)},
		{"immutable", []Field{{"Cache-Control", "max-age=60, immutable"}}, with(func(l *Lifetime) {
			l.Fresh, l.StaleWhileRevalidate, l.Immutable = time.Minute, 0, true
		})},
		{"proxy-revalidate", []Field{{"Cache-Control", "proxy-revalidate, stale-if-error=9"}}, strict(time.Hour)},
		{"too large is very long", []Field{{"Cache-Control", "max-age=99999999999999999999"}}, said(maxDelta * time.Second)},
		{"stale windows", []Field{{"Cache-Control", "stale-while-revalidate=7, stale-if-error=8"}}, with(func(l *Lifetime) {
			l.StaleWhileRevalidate, l.StaleIfError = 7*time.Second, 8*time.Second
		})},
		{"Expires", []Field{{"Expires", "Fri, 02 Jan 2026 03:05:05 GMT"}}, said(time.Minute)},
		{"Expires that is no date", []Field{{"Expires", "0"}}, said(0)},
		{"Expires that has passed", []Field{{"Expires", "Fri, 02 Jan 2026 03:00:05 GMT"}}, said(0)},
		{
			"Expires is reckoned from the origin's Date",
			[]Field{{"Date", "Fri, 02 Jan 2026 04:04:05 GMT"}, {"Expires", "Fri, 02 Jan 2026 04:05:05 GMT"}},
			said(time.Minute),
		},
		{
			"Expires before the origin's Date",
			[]Field{{"Date", "Fri, 02 Jan 2026 04:04:05 GMT"}, {"Expires", "Fri, 02 Jan 2026 04:03:05 GMT"}},
			said(0),
		},
		{"Expires beside a Date that is none", []Field{{"Date", "foo"}, {"Expires", "Fri, 02 Jan 2026 03:05:05 GMT"}}, said(time.Minute)},
		{"max-age=0", []Field{{"Cache-Control", "max-age=0"}}, said(0)},
		{"max-age and a window", []Field{{"Cache-Control", "max-age=60, stale-while-revalidate=7"}}, with(func(l *Lifetime) {
			l.Fresh, l.StaleWhileRevalidate = time.Minute, 7*time.Second
		})},
		{"max-age beats Expires", []Field{{"Expires", "0"}, {"Cache-Control", "max-age=60"}}, said(time.Minute)},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			if got := policy.Lifetime(&Info{Header: c.header, Validated: at}); got != c.want {
				t.Errorf("got %+v, want %+v", got, c.want)
			}
		})
	}
}

// Answers from replicas are only used for a short time, whatever their lifetime.
func TestLifetimeOfAReplicasInfo(t *testing.T) {
	policy := Freshness{Default: time.Hour, StaleWhileRevalidate: time.Minute, StaleIfError: 24 * time.Hour}
	for control, want := range map[string]Lifetime{
		"public":     {Keep: true, Fresh: 30 * time.Second, StaleIfError: 24 * time.Hour},
		"max-age=20": {Keep: true, Fresh: 20 * time.Second, StaleIfError: 24 * time.Hour},
		"max-age=20, stale-while-revalidate=60": {
			Keep: true, Fresh: 20 * time.Second, StaleWhileRevalidate: 10 * time.Second, StaleIfError: 24 * time.Hour,
		},
		"no-cache": {Keep: true, Strict: true},
		"max-age=5, stale-while-revalidate=3": {
			Keep: true, Fresh: 5 * time.Second, StaleWhileRevalidate: 3 * time.Second, StaleIfError: 24 * time.Hour,
		},
	} {
		got := policy.Lifetime(&Info{Replica: true, Header: []Field{{"Cache-Control", control}}})
		if got != want {
			t.Errorf("%s: %+v, want %+v", control, got, want)
		}
	}
}

// A valid targeted field overrides Cache-Control and Expires; an invalid one is ignored (RFC 9213 §2.2).
func TestLifetimeOfATargetedField(t *testing.T) {
	policy := Freshness{Default: time.Hour, StaleIfError: time.Minute}
	other := Lifetime{Keep: true, Fresh: 5 * time.Second, StaleIfError: time.Minute}
	fresh := func(d time.Duration) Lifetime { return Lifetime{Keep: true, Fresh: d, StaleIfError: time.Minute} }
	for field, want := range map[string]Lifetime{
		"max-age=60":                           fresh(time.Minute),
		"max-age=60;x=1, foo=(1 2);y, b=:YQ=:": fresh(time.Minute),
		`max-age=60, ext="a, no-store"`:        fresh(time.Minute),
		"max-age=10,   max-age=60":             fresh(time.Minute), // in a dictionary the last value counts
		"max-age=60, stale-if-error=7":         {Keep: true, Fresh: time.Minute, StaleIfError: 7 * time.Second},
		"no-store":                             {Fresh: time.Hour, StaleIfError: time.Minute},
		"private=?0":                           fresh(time.Hour),
		"no-cache":                             {Keep: true, Strict: true},
		`max-age="60"`:                         fresh(time.Hour), // wrong type: ignored
		"max-age=-60":                          fresh(time.Hour),
		"max-age=60.5":                         fresh(time.Hour),
		"public":                               fresh(time.Hour),
		"":                                     other,
		" ":                                    other,
		"max-age=60,":                          other,
		"max-age=60 no-store":                  other,
		"Max-Age=60":                           other,
		"max-age=":                             other,
		"max-age=6000000000000000":             other,
		`a="b`:                                 other,
		"a=(1 2":                               other,
		"a=?2":                                 other,
		`a="\x"`:                               other,
	} {
		got := policy.Lifetime(&Info{Header: []Field{{"Cache-Control", "max-age=5"}, {"Cdn-Cache-Control", field}}})
		if got != want {
			t.Errorf("%q: %+v, want %+v", field, got, want)
		}
	}
	policy.StaleWhileRevalidate = time.Minute
	for field, window := range map[string]time.Duration{
		"public": time.Minute, "max-age=60": 0, `max-age="60"`: 0, "s-maxage=?1": 0, "stale-while-revalidate=7": 7 * time.Second,
	} {
		if got := policy.Lifetime(&Info{Header: []Field{{"Cdn-Cache-Control", field}}}); got.StaleWhileRevalidate != window {
			t.Errorf("%q: stale for %v, want %v", field, got.StaleWhileRevalidate, window)
		}
	}
	policy.StaleWhileRevalidate = 0
	two := policy.Lifetime(&Info{Header: []Field{{"Cdn-Cache-Control", "max-age=5"}, {"Cdn-Cache-Control", "max-age=9"}, {"Expires", "0"}}})
	if two != fresh(9*time.Second) {
		t.Errorf("two lines: %+v", two)
	}
}

// The bucket's overrides take precedence over the origin's directives, and its maxima over both.
func TestLifetimeOfABucketsRules(t *testing.T) {
	second, minute := time.Second, time.Minute
	policy := Freshness{Default: time.Hour, StaleWhileRevalidate: 2 * time.Minute, StaleIfError: time.Hour}
	cases := []struct {
		name    string
		change  func(*Freshness)
		control string
		want    Lifetime
	}{
		{
			"ignored", func(f *Freshness) { f.IgnoreOrigin = true }, "no-store, private, max-age=1, must-revalidate",
			Lifetime{Keep: true, Fresh: time.Hour, StaleWhileRevalidate: 2 * time.Minute, StaleIfError: time.Hour},
		},
		{
			"lifetimes ignored", func(f *Freshness) { f.IgnoreLifetimes = true }, "max-age=1, must-revalidate, immutable",
			Lifetime{Keep: true, Fresh: time.Hour, StaleWhileRevalidate: 2 * time.Minute, StaleIfError: time.Hour},
		},
		{
			"lifetimes ignored, but not private", func(f *Freshness) { f.IgnoreLifetimes = true }, "private",
			Lifetime{Fresh: time.Hour, StaleWhileRevalidate: 2 * time.Minute, StaleIfError: time.Hour},
		},
		{"overridden", func(f *Freshness) {
			f.Override.Fresh = &minute
		}, "no-cache", Lifetime{Keep: true, Fresh: time.Minute, Strict: true}},
		{"overridden, but not no-store", func(f *Freshness) {
			f.Override.Fresh = &minute
		}, "no-store", Lifetime{Fresh: time.Minute, StaleWhileRevalidate: 2 * time.Minute, StaleIfError: time.Hour}},
		{"stale windows overridden", func(f *Freshness) {
			f.Override = Windows{StaleWhileRevalidate: &second, StaleIfError: &minute}
		}, "max-age=5, must-revalidate", Lifetime{
			Keep: true, Fresh: 5 * time.Second, StaleWhileRevalidate: time.Second, StaleIfError: time.Minute, Strict: true,
		}},
		{
			"capped", func(f *Freshness) {
				f.Max = Windows{&minute, &second, &second}
			}, "max-age=3600, stale-while-revalidate=60",
			Lifetime{Keep: true, Fresh: time.Minute, StaleWhileRevalidate: time.Second, StaleIfError: time.Second},
		},
		{
			"below the cap", func(f *Freshness) { f.Max.Fresh = &minute }, "max-age=5",
			Lifetime{Keep: true, Fresh: 5 * time.Second, StaleIfError: time.Hour},
		},
		{"the cap goes before the override", func(f *Freshness) {
			f.Override.Fresh, f.Max.Fresh = &minute, &second
		}, "", Lifetime{Keep: true, Fresh: time.Second, StaleWhileRevalidate: 2 * time.Minute, StaleIfError: time.Hour}},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			f := policy
			c.change(&f)
			if got := f.Lifetime(&Info{Header: []Field{{"Cache-Control", c.control}}}); got != c.want {
				t.Errorf("%+v, want %+v", got, c.want)
			}
		})
	}
	f := Freshness{Default: time.Hour, IgnoreOrigin: true}
	if f.Lifetime(&Info{Header: []Field{{"Vary", "*"}}}).Keep {
		t.Error("an answer with Vary: * is stored")
	}
}

// A 304 renews the entry that it names, and replaces its caching fields.
func TestNotModifiedRenews(t *testing.T) {
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	old := Info{
		ETag: `"a"`, LastModified: at, Validated: at, Header: []Field{{"Age", "7"}, {"Cache-Control", "max-age=1"}, {"X-Amz-Meta-A", "1"}},
	}
	said := &NotModified{
		ETag: `"a"`, LastModified: at, Validated: at.Add(time.Hour), Replica: true,
		Header: []Field{{"Expires", "0"}, {"Cache-Control", "max-age=2"}},
	}
	got, ok := said.Renew(&old)
	want := []Field{{"Cache-Control", "max-age=2"}, {"Expires", "0"}, {"X-Amz-Meta-A", "1"}}
	if !ok || !got.Validated.Equal(said.Validated) || !got.Replica ||
		!slices.Equal(got.Header, want) || old.Header[1].Value != "max-age=1" {
		t.Errorf("%t %+v", ok, got)
	}
	for name, e := range map[string]*NotModified{
		"another ETag": {ETag: `"b"`, LastModified: at}, "no date": {ETag: `"a"`},
		"another date": {ETag: `"a"`, LastModified: at.Add(time.Second)},
	} {
		if _, ok := e.Renew(&old); ok {
			t.Errorf("%s confirms", name)
		}
	}
	for _, e := range []NotModified{{}, {LastModified: at}} {
		if _, ok := e.Renew(&old); !ok {
			t.Errorf("a 304 without an ETag does not confirm what was asked for: %+v", e)
		}
	}
	versioned := Info{ETag: `"a"`, LastModified: at, Header: []Field{{VersionIDField, "v1"}}}
	for id, want := range map[string]bool{"": true, "v1": true, "v2": false} {
		if _, got := (&NotModified{ETag: `"a"`, LastModified: at, VersionID: id}).Renew(&versioned); got != want {
			t.Errorf("a 304 with the version id %q renews v1: got %t, want %t", id, got, want)
		}
	}
	dated := Info{ETag: `"a"`, LastModified: at, Header: []Field{{"Date", "then"}, {"Expires", "0"}}}
	for _, c := range []struct{ said, want []Field }{
		{[]Field{{"Date", "now"}}, []Field{{"Date", "now"}, {"Expires", "0"}}},
		{nil, []Field{{"Expires", "0"}}},
	} {
		if got, ok := (&NotModified{ETag: `"a"`, LastModified: at, Header: c.said}).Renew(&dated); !ok ||
			!slices.Equal(got.Header, c.want) {
			t.Errorf("a 304 with %v: %t %v, want %v", c.said, ok, got.Header, c.want)
		}
	}
	if got, _ := (&NotModified{ETag: `"a"`, LastModified: at, Header: []Field{{"Date", "now"}}}).Renew(&Info{
		ETag: `"a"`, LastModified: at,
	}); len(got.Header) > 0 {
		t.Errorf("a Date without an Expires: %v", got.Header)
	}
	weak := Info{ETag: `W/"a"`, LastModified: at}
	if _, ok := (&NotModified{ETag: `W/"a"`, LastModified: at}).Renew(&weak); ok {
		t.Error("a weak ETag confirms")
	}
}

// A date has one of three forms; an invalid Expires counts as expired.
func TestParseDate(t *testing.T) {
	for text, want := range map[string]bool{
		"Thu, 18 Aug 2050 02:01:18 GMT":    true,
		"Thursday, 18-Aug-50 02:01:18 GMT": true,
		"Thu Aug 18 02:01:18 2050":         true,
		"THU, 18 AUG 2050 02:01:18 gmt":    true,
		"Fri, 18 Aug 2050 02:01:18 GMT":    true, // a wrong day of the week
		"Thu, 18 Aug 2050 2:01:18 GMT":     false,
		"Thu, 18  Aug  2050 02:01:18 GMT":  false,
		"Thu, 18 Aug 50 02:01:18 GMT":      false,
		"Thu 18 Aug 2050 02:01:18 GMT":     false,
		"Thu, 18-Aug-2050 02:01:18 GMT":    false,
		"Thu, 18 Aug 2050 02.01.18 GMT":    false,
		"Thu, 18 Aug 2050 02:01:18 UTC":    false,
		"Thu, 18 Aug 2050 02:01:18 AEST":   false,
		"Thu, 18 Aug 2050 02:01:18":        false,
		"0":                                false,
		"":                                 false,
		"GMT":                              false,
	} {
		got, ok := ParseDate(text)
		if ok != want || ok && !got.Equal(time.Date(2050, 8, 18, 2, 1, 18, 0, time.UTC)) {
			t.Errorf("%q: %v, %t, want %t", text, got, ok, want)
		}
	}
}

func TestFreshnessRules(t *testing.T) {
	rules := FreshnessRules{
		{"*.m3u8", Freshness{Default: 1}},
		{"live/*/latest*.json", Freshness{Default: 2}},
		{"exact", Freshness{Default: 3}},
		{"a*a", Freshness{Default: 4}},
		{"*", Freshness{Default: 5}},
	}
	for name, want := range map[string]time.Duration{
		"x.m3u8": 1, "a/b/c.m3u8": 1, ".m3u8": 1, "x.m3u8.gz": 5, "live/a/latest.json": 2,
		"live/a/b/latest-2.json": 2, "live/latest.json": 5,
		"exact": 3, "exactly": 5, "aa": 4, "aba": 4, "a": 5, "": 5,
	} {
		if got := rules.For(name, &Freshness{Default: 9}).Default; got != want {
			t.Errorf("%q: rule %d, want %d", name, got, want)
		}
	}
	if got := rules[:1].For("other", &Freshness{Default: 9}).Default; got != 9 {
		t.Errorf("no rule matches: %d", got)
	}
	other := &Freshness{MayResolvePaths: true}
	if n := testing.AllocsPerRun(10, func() { rules.For("live/a/b/latest-2.json", other) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestObjectsThatAreNotStored(t *testing.T) {
	large := &Info{Size: 11}
	for want, f := range map[bool]Freshness{true: {Default: time.Hour, MaxSize: 11}, false: {Default: time.Hour, MaxSize: 10}} {
		if got := f.Lifetime(large).Keep; got != want {
			t.Errorf("at most %d bytes: stored %t, want %t", f.MaxSize, got, want)
		}
	}
	if (Freshness{Default: time.Hour, Unstored: true}).Lifetime(large).Keep {
		t.Error("an object is stored against the rule")
	}
}

func TestOnlyGooglesOwnDefaultIsIgnored(t *testing.T) {
	google, expired := Field{"X-Goog-Generation", "17"}, Field{"Expires", "Tue, 14 Nov 2023 22:13:20 GMT"}
	control := func(value string) Field { return Field{"Cache-Control", value} }
	for _, c := range []struct {
		header   []Field
		isCached bool
	}{
		{[]Field{control("private, max-age=0"), expired, google}, true},
		{[]Field{control("private, max-age=0"), {"X-Guploader-Uploadid", "A1"}}, true},
		{[]Field{control("private, max-age=0"), expired}, false},
		{[]Field{control("private"), google}, false},
		{[]Field{control("private, max-age=0, no-store"), google}, false},
		{[]Field{control("no-store"), control("private, max-age=0"), google}, false},
		{[]Field{control("private, max-age=0"), {"Cdn-Cache-Control", "no-store"}, google}, false},
	} {
		life := Freshness{Default: time.Hour}.Lifetime(&Info{Header: c.header, Validated: time.Unix(2e9, 0)})
		if got := life.Keep && life.Fresh == time.Hour; got != c.isCached {
			t.Errorf("%v: got %+v, want the default lifetime: %t", c.header, life, c.isCached)
		}
	}
}
