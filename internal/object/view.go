package object

import (
	"regexp"
	"slices"
	"strings"
)

// View says which objects at S3 a configured bucket shows: those of one bucket there, or only those whose keys begin
// with a prefix. Clients see the names without the prefix. Only a View translates between names and keys.
type View struct {
	Name   string // the configured bucket's
	Bucket string // at S3
	Prefix string // "", or a text that ends with a slash
	// Protected says that Every must not show this bucket at S3, because it would bypass the access rules.
	Protected bool
}

// Key returns the key at S3 of an object, or the prefix at S3 of a list. It returns false if the name could lead out
// of the view: some servers take keys for paths.
func (v *View) Key(name string) (key string, ok bool) {
	if v.Prefix == "" {
		return name, true
	}
	return v.Prefix + name, !HasParent(name)
}

// ShownAs returns the name that clients see for a key at S3, and false if the bucket does not show it.
func (v *View) ShownAs(key string) (name string, ok bool) {
	name, ok = strings.CutPrefix(key, v.Prefix)
	return name, ok && name != ""
}

// ShownUnder returns the prefix of the names that clients see for the keys with a prefix at S3. It is empty if the
// bucket shows only such keys. ok is false if it shows none.
func (v *View) ShownUnder(keyPrefix string) (prefix string, ok bool) {
	if strings.HasPrefix(v.Prefix, keyPrefix) {
		return "", true
	}
	return v.ShownAs(keyPrefix)
}

// Every is the name of the configured bucket that shows every bucket of an endpoint, each under its own
// name. Configured buckets with such a name come first.
const Every = "*"

// bucketName are the names that S3 accepts for new buckets (S3 User Guide, "General purpose bucket naming
// rules"), apart from a few reserved ones.
var bucketName = regexp.MustCompile(`^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$`)

// IsBucketName reports whether Every can show a bucket of that name.
func IsBucketName(name string) bool {
	return bucketName.MatchString(name) && !strings.Contains(name, "..")
}

// Views are the views of all configured buckets, with one for each replica.
type Views []View

// Hides reports whether a name is that of a protected bucket at S3, and no configured bucket has it. Clients and
// operators must not reach anything by this name.
//
// The other methods ignore this, so that purges still cover the name: a reload may show it again, and other
// nodes may show it now.
func (all Views) Hides(name string) bool {
	return slices.ContainsFunc(all, func(v View) bool { return v.Protected && v.Bucket == name }) &&
		!slices.ContainsFunc(all, func(v View) bool { return v.Name == name })
}

// Hidden returns the names for which Hides is true.
func (all Views) Hidden() (names []string) {
	for _, v := range all {
		if v.Protected && all.Hides(v.Bucket) {
			names = append(names, v.Bucket)
		}
	}
	return names
}

// Named returns the views of the bucket that clients know by a name, that of its first replica first; nil if there is
// none.
func (all Views) Named(bucket string) (named Views) {
	every := -1
	for i, v := range all {
		switch v.Name {
		case bucket:
			named = append(named, v)
		case Every:
			every = i
		}
	}
	if named == nil && every >= 0 && IsBucketName(bucket) {
		return Views{{Name: bucket, Bucket: bucket, Prefix: all[every].Prefix}}
	}
	return named
}

// Of returns the first of the views of a bucket.
func (all Views) Of(bucket string) (View, bool) {
	if named := all.Named(bucket); named != nil {
		return named[0], true
	}
	return View{}, false
}

// Buckets returns the names at S3 of a bucket and its replicas.
func (all Views) Buckets(bucket string) (names []string) {
	for _, v := range all.Named(bucket) {
		if !slices.Contains(names, v.Bucket) {
			names = append(names, v.Bucket)
		}
	}
	return names
}

// Shown returns an object at S3 as clients see it, once for each bucket that shows it.
func (all Views) Shown(bucket, key string) (shown []Key) {
	for _, v := range all {
		if v.Name == Every {
			v, _ = all.Of(bucket) // a configured bucket may have this name
		}
		name, ok := v.ShownAs(key)
		if one := (Key{Bucket: v.Name, Name: name}); ok && v.Bucket == bucket && !slices.Contains(shown, one) {
			shown = append(shown, one)
		}
	}
	return shown
}

// ShowsPartOf reports whether clients see any objects of a bucket at S3, whatever their prefix.
func (all Views) ShowsPartOf(bucket string) bool {
	own, _ := all.Of(bucket) // may be that of Every
	return own.Bucket == bucket || slices.ContainsFunc(all, func(v View) bool { return v.Bucket == bucket })
}

// Twins returns all objects that are the same one at S3 as the given one, and that one.
func (all Views) Twins(of Key) []Key {
	v, ok := all.Of(of.Bucket)
	if !ok {
		return []Key{of}
	}
	key, _ := v.Key(of.Name)
	return all.Shown(v.Bucket, key)
}

// ForTwins returns, for each configured name, the views that Twins needs for that bucket's objects.
func (all Views) ForTwins() map[string]Views {
	byName := map[string]Views{}
	for _, own := range all {
		if _, isReplica := byName[own.Name]; isReplica || own.Name == Every {
			continue
		}
		for _, v := range all {
			if v.Name == own.Name || v.Bucket == own.Bucket || v.Name == own.Bucket || v.Name == Every {
				byName[own.Name] = append(byName[own.Name], v)
			}
		}
	}
	return byName
}

// Beside returns a view for each other configured bucket that shows a part of the same bucket at S3.
func (all Views) Beside(own View) (others Views) {
	for _, v := range all {
		if v.Name == Every {
			v, _ = all.Of(own.Bucket) // a configured bucket may have this name
		}
		isKnown := slices.ContainsFunc(others, func(other View) bool { return other.Name == v.Name })
		if v.Name != "" && v.Name != own.Name && v.Bucket == own.Bucket && !isKnown {
			others = append(others, v)
		}
	}
	return others
}
