package config

import (
	"regexp"
	"slices"
	"strings"

	"rookery/internal/object"
)

// Watermark is a rule: the images that it matches get all its marks, in order. The first rule that matches applies.
type Watermark struct {
	Match          string   // see Matches
	Globs          []string // instead of Match
	Marks          []Mark   // at least one
	OriginalClaims []Condition

	pattern *regexp.Regexp
}

// Matches reports whether the rule covers an object's name.
func (w *Watermark) Matches(name string) bool { return w.pattern.MatchString(name) }

func (w Watermark) matchesAll() bool { return w.Match == "*" || slices.Contains(w.Globs, "**") }

// Marks reports whether a watermark rule covers an object's name.
func (m *Images) Marks(name string) bool {
	return slices.ContainsFunc(m.Watermarks, func(w Watermark) bool { return w.Matches(name) })
}

// mostMarks bounds the work of one job, and the length of a variant's description.
const mostMarks = 8

func (b *Bucket) watermarkKeys(w *Watermark) keys {
	return keys{
		key("match", text(&w.Match, namePattern, "").as("", "required, or `glob`"), `"previews/*"`,
			"Key pattern for [watermarks](../features/images.md#watermarks). The first match applies"),
		key("glob", oneOrMore(&w.Globs, namePattern), `["previews/**/*.jpg", "*.pn?"]`,
			"Instead of `match`: `*` and `?` stop at a slash, and `**` does not"),
		nested("marks", list(&w.Marks, (*Mark).keys, (*Mark).check, b.checkMarkClaims)),
		key("original_claims", conditions(&w.OriginalClaims, 0), "[{claim: plan, operator: equals, value: paid}]",
			"[Conditions](#conditions) that exempt a client from the marks"),
	}
}

var namePattern = matching("text", func(pattern string) bool { return !strings.HasPrefix(pattern, "/") },
	"%q: want an object's key, without the bucket's path and a slash in front")

var (
	matchWildcards = strings.NewReplacer(`\*`, `.*`)
	globWildcards  = strings.NewReplacer(`\*\*/`, `(?:.*/)?`, `\*\*`, `.*`, `\*`, `[^/]*`, `\?`, `[^/]`)
)

func (b *Bucket) checkWatermark(w *Watermark, s *section) {
	if s.has("match") == s.has("glob") && !s.off {
		s.doc.fail(s.at, "%s: want one of match and glob", s.name())
	}
	expression := matchWildcards.Replace(regexp.QuoteMeta(w.Match))
	if s.has("glob") {
		s.wantOne("glob")
		expression = globWildcards.Replace(strings.Join(mapped(w.Globs, regexp.QuoteMeta), "|"))
	}
	var err error
	if w.pattern, err = regexp.Compile(`(?s)^(?:` + expression + `)$`); err != nil {
		s.doc.fail(s.at, "%s: %v", s.name(), err)
	}
	s.wantOne("marks")
	if len(w.Marks) > mostMarks {
		s.fail("marks", "want at most %d", mostMarks)
	}
	if len(w.OriginalClaims) > 0 && !b.Auth.hasClaims() {
		s.fail("original_claims", "the bucket accepts no tokens: give auth.enabled: true and the jwt section")
	}
	if slices.ContainsFunc(b.Images.Watermarks, Watermark.matchesAll) {
		s.doc.warn(s.at, "%s: never applies, since an earlier rule matches every name", s.name())
	}
}

// checkMarkClaims refuses a text of claims alone where no client has any, since an empty text is not drawn.
func (b *Bucket) checkMarkClaims(m *Mark, s *section) {
	if !b.Auth.hasClaims() && m.Text != "" && strings.TrimSpace(claimVariable.ReplaceAllString(m.Text, "")) == "" {
		s.fail("text",
			"is always empty, since the bucket accepts no tokens: give auth.enabled: true and the jwt section")
	}
}

// checkMarkSources checks that the marks' images are in buckets of the file. sections are those of c.Buckets.
func checkMarkSources(sections []*section, c *Config) {
	for i := range c.Buckets {
		rules := sections[i].section("images").list("watermarks")
		for j, rule := range c.Buckets[i].Images.Watermarks {
			for k, m := range rule.Marks {
				if bucket, _, ok := m.Object(); ok && (bucket == object.Every || c.Bucket(bucket) == nil) {
					rules[j].list("marks")[k].fail("source", "no bucket of this file has the name %q", bucket)
				}
			}
		}
	}
}
