package config

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"rookery/internal/object"
)

// Protector is a bucket whose watermarks or enforced transforms hold for the keys that it shares with an open bucket.
type Protector struct {
	*Bucket
	// Within is the bucket at S3 that they share, if the open bucket is "*"; otherwise "".
	Within string
	// Marks and Enforces say which kinds of its rules the open bucket could bypass.
	Marks, Enforces bool
}

// Protectors returns the other buckets whose rules b could bypass; none unless everybody may read b.
func (c *Config) Protectors(b *Bucket) (all []Protector) {
	if !b.isOpen() {
		return nil
	}
	for i := range c.Buckets {
		other := &c.Buckets[i]
		if other == b || !b.sharesKeysWith(other) {
			continue
		}
		p := Protector{
			Bucket:   other,
			Marks:    b.showsMarked(other) && (b.S3.Prefix != other.S3.Prefix || !b.hasMarksOf(other)),
			Enforces: b.showsTransformed(other) && !b.hasGuardingHooksOf(other),
		}
		if !p.Marks && !p.Enforces {
			continue
		}
		for _, p.Within = range c.shared(b, other) {
			all = append(all, p)
		}
	}
	return all
}

// shared returns a value of Protector.Within for each bucket at S3 that b and other have in common.
func (c *Config) shared(b, other *Bucket) []string {
	switch {
	case b.Name == object.Every:
		return slices.DeleteFunc(c.within(b, other), c.Views().Hides)
	case other.Name == object.Every && len(c.within(other, b)) > 0,
		b.Identity != "" && b.Identity == other.Identity,
		slices.ContainsFunc(b.S3.locations(), other.shows):
		return []string{""}
	}
	return nil
}

// within returns those of b's buckets at S3 whose names select the bucket "*".
func (c *Config) within(every, b *Bucket) (names []string) {
	for _, at := range b.S3.locations() {
		if at.server() == every.S3.server() && object.IsBucketName(at.Bucket) && c.Bucket(at.Bucket) == every {
			names = append(names, at.Bucket)
		}
	}
	return names
}

// isOpen reports whether everybody may read the bucket.
func (b *Bucket) isOpen() bool {
	return !b.Auth.isRequired() && b.OPA == nil && b.OpenFGA == nil && len(b.IPFilter.Allow) == 0
}

// folderIn returns the text with which other's names for b's objects begin; "" if b shows all of other's objects. The
// buckets must share keys.
func (b *Bucket) folderIn(other *Bucket) string {
	return b.S3.Prefix[min(len(b.S3.Prefix), len(other.S3.Prefix)):]
}

// showsMarked reports whether a watermark rule of other can match one of b's objects.
func (b *Bucket) showsMarked(other *Bucket) bool {
	folder := b.folderIn(other)
	return slices.ContainsFunc(other.Images.Watermarks, func(w Watermark) bool {
		if w.Globs == nil {
			return reaches(w.Match, matchWildcards, folder)
		}
		return slices.ContainsFunc(w.Globs, func(glob string) bool { return reaches(glob, globWildcards, folder) })
	})
}

// showsTransformed reports whether other can enforce a transform on one of b's objects. Any when counts as true.
func (b *Bucket) showsTransformed(other *Bucket) bool {
	return slices.ContainsFunc(other.Hooks.Request, func(h RequestHook) bool {
		return h.Transform != "" && (h.Match == "" || reaches(h.Match, matchWildcards, b.folderIn(other)))
	})
}

// reaches reports whether a pattern can match a name in a folder, in either spelling. It can if one of its beginnings
// matches the folder itself, which ends with a slash.
func reaches(pattern string, wildcards *strings.Replacer, folder string) bool {
	shortest := path.Clean("/" + strings.ReplaceAll(folder, `\`, "/"))[1:]
	if shortest == "" {
		return true
	}
	for i, c := range pattern {
		if c != '/' && c != '*' {
			continue
		}
		beginning, err := regexp.Compile(`(?s)^` + wildcards.Replace(regexp.QuoteMeta(pattern[:i+1])) + `$`)
		if err != nil || beginning.MatchString(folder) || beginning.MatchString(shortest+"/") {
			return true
		}
	}
	return false
}

// warnProtected gives a warning for each open bucket that may refuse objects because of another one's rules. sections
// are those of c.Buckets.
func warnProtected(sections []*section, c *Config) {
	for i, s := range sections {
		b := &c.Buckets[i]
		marksAll := slices.ContainsFunc(b.Images.Watermarks, Watermark.matchesAll)
		transformsAll := slices.ContainsFunc(b.Hooks.Request,
			func(h RequestHook) bool { return h.Transform != "" && (h.Match == "" || h.Match == "*") })
		var last *Bucket
		for _, p := range c.Protectors(b) {
			if p.Bucket != last && (p.Marks && !marksAll || p.Enforces && !transformsAll) {
				s.doc.warn(s.where("name"),
					"%s: the bucket %q answers 403 for the keys at S3 that %q marks or transforms, "+
						"unless it has such a rule for them too. Its own rules see keys without its s3.prefix",
					s.path, b.Name, p.Name)
			}
			last = p.Bucket
		}
	}
}
