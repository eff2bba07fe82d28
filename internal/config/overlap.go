package config

import (
	"cmp"
	"net/netip"
	"net/url"
	"reflect"
	"slices"
	"strings"

	"rookery/internal/object"
)

// locations returns the bucket's locations at S3, the first replica first.
func (o *S3) locations() []*Location {
	all := []*Location{&o.Location}
	for i := range o.Replicas {
		all = append(all, &o.Replicas[i].Location)
	}
	return all
}

// IsPlainHTTP reports whether the node reads from an S3 API without TLS, at any of the bucket's locations.
func (o *S3) IsPlainHTTP() bool {
	isPlain := func(l *Location) bool { return strings.HasPrefix(strings.ToLower(l.Endpoint), "http://") }
	return !o.WebServer && slices.ContainsFunc(o.locations(), isPlain)
}

// Store returns the name of the location's store, as object.StoreOf does.
func (o *Location) Store() string { return object.StoreOf(o.Endpoint, o.Region) }

// IsAWS reports whether the location is in any partition of AWS.
func (o *Location) IsAWS() bool { return object.IsAWS(o.Store()) }

// server returns a name for the endpoint that is equal for its usual spellings. In doubt it is equal, unlike Store.
func (o *Location) server() string {
	if o.IsAWS() {
		return o.Store()
	}
	u, err := url.Parse(o.Endpoint)
	if err != nil {
		return o.Endpoint
	}
	host, port := strings.TrimSuffix(strings.ToLower(u.Hostname()), "."), u.Port()
	if strings.HasSuffix(host, ".amazonaws.com") {
		return object.AWS
	}
	if address, err := netip.ParseAddr(host); err == nil && address.IsLoopback() {
		host = "localhost"
	}
	if port == "80" || port == "443" {
		port = ""
	}
	return host + ":" + port
}

// sharesKeysWith reports whether some key at S3 has the prefixes of both buckets.
func (b *Bucket) sharesKeysWith(other *Bucket) bool {
	return strings.HasPrefix(b.S3.Prefix, other.S3.Prefix) || strings.HasPrefix(other.S3.Prefix, b.S3.Prefix)
}

// isProtectedFrom reports whether the bucket "*" would bypass b's watermarks, the hooks that deny or transform, or
// a rule of b for who may read.
func (b *Bucket) isProtectedFrom(every *Bucket) bool {
	marks := len(b.Images.Watermarks) > 0 && !b.hasMarksOf(every)
	hooks := len(b.guardingHooks()) > 0 && !b.hasGuardingHooksOf(every)
	return b != every && (marks || hooks || b.mayRefuseClientsOf(every))
}

// mayRefuseClientsOf reports whether the bucket "*" would bypass a rule of b for who may read.
func (b *Bucket) mayRefuseClientsOf(every *Bucket) bool {
	filters := len(b.IPFilter.Allow)+len(b.IPFilter.Block) > 0 && !sameFilter(b.IPFilter, every.IPFilter)
	hasPolicy := b.OPA != nil || b.OpenFGA != nil
	switch {
	case !every.Auth.isRequired():
		return b.Auth.isRequired() || hasPolicy || filters
	case every.Auth.S3.Enabled: // its clients have rights of their own at S3
		return false
	}
	otherPolicy := hasPolicy && !reflect.DeepEqual(b.Authorization, every.Authorization)
	return b.Auth.isRequired() && (!b.hasAuthOf(every) || otherPolicy || filters)
}

func (b *Bucket) hasAuthOf(other *Bucket) bool { return sameAuth(b.Auth, other.Auth) }

func (b *Bucket) hasMarksOf(other *Bucket) bool {
	return slices.EqualFunc(b.Images.Watermarks, other.Images.Watermarks, sameWatermark)
}

// guardingHooks returns the hooks that keep objects from clients.
func (b *Bucket) guardingHooks() []RequestHook {
	return slices.DeleteFunc(slices.Clone(b.Hooks.Request),
		func(h RequestHook) bool { return !h.Deny && h.Transform == "" })
}

// hasGuardingHooksOf reports whether the buckets have the same such hooks, with the same services, for the same keys.
func (b *Bucket) hasGuardingHooksOf(other *Bucket) bool {
	return slices.EqualFunc(b.guardingHooks(), other.guardingHooks(), func(own, others RequestHook) bool {
		return own == others && b.S3.Prefix == other.S3.Prefix &&
			reflect.DeepEqual(b.Transforms[own.Transform], other.Transforms[own.Transform])
	})
}

// undoes returns the key of other's protection that everybody can bypass through b; "" for none.
func (b *Bucket) undoes(other *Bucket) string {
	switch {
	case !b.isOpen():
	case b.showsMarked(other) && len(b.Images.Watermarks) == 0:
		return "watermarks"
	case b.showsTransformed(other) && !b.EnforcesTransforms():
		return "enforced transforms"
	}
	return ""
}

// hides reports whether "*" must not show the S3 bucket at a location of b. every is nil if there is no "*".
func (b *Bucket) hides(at *Location, every *Bucket) bool {
	return every != nil && b.isProtectedFrom(every) && b.sharesKeysWith(every) && at.server() == every.S3.server()
}

// otherRules returns the keys in which the access rules of two buckets differ.
func (b *Bucket) otherRules(other *Bucket) (names []string) {
	for _, rule := range []struct {
		name    string
		differs bool
	}{
		{"auth", !b.hasAuthOf(other)},
		{"authorization", !reflect.DeepEqual(b.Authorization, other.Authorization)},
		{"ip_filter", !sameFilter(b.IPFilter, other.IPFilter)},
		{"anonymous_lists", b.AnonymousLists != other.AnonymousLists},
		{"anonymous_versions", b.AnonymousVersions != other.AnonymousVersions},
		{"token_versions", b.TokenVersions != other.TokenVersions},
		{"writes", b.Writes != other.Writes},
		{"passthrough", b.Passthrough != other.Passthrough},
		{"images.watermarks", !b.hasMarksOf(other) && (b.showsMarked(other) || other.showsMarked(b))},
		{"hooks.request", !b.hasGuardingHooksOf(other)},
	} {
		if rule.differs {
			names = append(names, rule.name)
		}
	}
	return names
}

// warnOverlaps gives a warning for each S3 bucket whose objects two buckets show under different rules.
// sections are those of c.Buckets.
func warnOverlaps(sections []*section, c *Config) {
	every, views := c.Bucket(object.Every), c.Views()
	reported := map[string]bool{} // the hidden S3 buckets that have a warning
	for i, s := range sections {
		b := &c.Buckets[i]
		if b == every {
			continue
		}
		for _, at := range b.S3.locations() {
			for k := range c.Buckets[:i] {
				if other := &c.Buckets[k]; other.shows(at) {
					b.warnOverlap(s, at, other, "")
				}
			}
			switch {
			case every == nil, !object.IsBucketName(at.Bucket), c.Bucket(at.Bucket) != every:
			case views.Hides(at.Bucket):
				locksOut := every.Auth.isRequired() && b.hides(at, every) && b.mayRefuseClientsOf(every)
				if locksOut && !reported[at.Bucket] {
					reported[at.Bucket] = true
					b.warnLockout(s, at, every)
				}
			case at.server() == every.S3.server():
				b.warnOverlap(s, at, every, "")
			case b.isProtectedFrom(every): // two endpoints may lead to one server
				b.warnOverlap(s, at, every, "if both endpoints lead to the same S3, ")
			}
		}
	}
	warnProtected(sections, c)
}

// warnLockout is for an S3 bucket that even the clients with credentials for "*" cannot read.
func (b *Bucket) warnLockout(s *section, at *Location, every *Bucket) {
	s.doc.warn(s.where("name"),
		`%s: "*" hides the S3 bucket %s, because the bucket %q shows it with different %s: `+
			`clients of "*" get NoSuchBucket. If they need it, add an entry with name: %[2]s and the auth of "*"`,
		s.path, at.Bucket, b.Name, strings.Join(b.otherRules(every), ", "))
}

// shows reports whether the bucket or one of its replicas is the S3 bucket at a location.
func (b *Bucket) shows(at *Location) bool {
	return slices.ContainsFunc(b.S3.locations(),
		func(own *Location) bool { return own.Bucket == at.Bucket && own.server() == at.server() })
}

// warnOverlap is for a bucket other that has the same S3 bucket as a location of b.
func (b *Bucket) warnOverlap(s *section, at *Location, other *Bucket, condition string) {
	if !b.sharesKeysWith(other) {
		return
	}
	if undone := cmp.Or(b.undoes(other), other.undoes(b)); undone != "" && condition == "" && !s.doc.translated {
		s.fail("name", "the buckets %q and %q both show objects of the S3 bucket %s, and one gives them to everybody "+
			"without the other's %s: give it auth or %[4]s", b.Name, other.Name, at.Bucket, undone)
		return
	}
	if rules := b.otherRules(other); len(rules) > 0 {
		s.doc.warn(s.where("name"),
			"%s: %sthe buckets %q and %q both show objects of the S3 bucket %s, with different %s: "+
				"a client needs to pass the rules of only one of them",
			s.path, condition, b.Name, other.Name, at.Bucket, strings.Join(rules, ", "))
	}
}
