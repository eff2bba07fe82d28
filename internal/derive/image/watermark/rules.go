package watermark

import (
	"sync/atomic"

	"rookery/internal/auth"
	"rookery/internal/derive/image/mark"
	"rookery/internal/serve"
)

// Mark is a mark with its image. In a Rule, Text is a template and Version is empty.
type Mark struct {
	mark.Mark
	// Source is s3://BUCKET/NAME with a configured bucket, or an https URL; "" for a text.
	Source string `json:"source,omitempty"`
	// Version identifies the bytes of Source.
	Version string `json:"version,omitempty"`
}

// Rule gives all its marks to the objects that it matches.
type Rule struct {
	Matches func(name string) bool
	Marks   []Mark
	// OriginalClaims are the conditions on which a client with a token gets no marks. Without any, no token does.
	OriginalClaims []auth.Condition
}

// Rules are the rules of one bucket, and its serve.Originals. They are safe for concurrent use.
type Rules struct {
	rules []*rule
	web   *Web
}

type rule struct {
	Rule
	templates []template // by mark
	isPrivate bool
	last      atomic.Pointer[resolved]
}

// New prepares rules, of which the first that matches applies. web fetches the images that have a URL.
func New(rules []Rule, web *Web) *Rules {
	all := &Rules{web: web}
	for _, r := range rules {
		one := &rule{Rule: r}
		for _, m := range r.Marks {
			t := parseTemplate(m.Text)
			one.templates, one.isPrivate = append(one.templates, t), one.isPrivate || t.isPrivate()
		}
		all.rules = append(all.rules, one)
	}
	return all
}

// Withholds reports whether a rule matches the name.
func (all *Rules) Withholds(name string) bool { return all.find(name) != nil }

// Allows reports whether a client gets the object r.Name without marks. For the name "", which stands for all objects,
// only a key does. If the name and its shortest form have different rules, both must give the right.
func (all *Rules) Allows(r auth.Request, who *auth.Identity) bool {
	if who.ReadsOriginals {
		return true
	}
	if who.Claims == nil || r.Name == "" {
		return false
	}
	allows := func(found *rule) bool { return found != nil && auth.Meets(found.OriginalClaims, r, who) }
	asSpelled := all.first(r.Name)
	return allows(all.find(r.Name)) && (asSpelled == nil || allows(asSpelled))
}

// ReadsClaims implements serve.OriginalsByClaims.
func (all *Rules) ReadsClaims(name string) bool {
	found := all.find(name)
	return found != nil && len(found.OriginalClaims) > 0
}

// find returns the rule for a name; nil if there is none. A name also gets the rule of its shortest form.
func (all *Rules) find(name string) *rule {
	if shortest := serve.ShortestName(name); shortest != name {
		if r := all.first(shortest); r != nil {
			return r
		}
	}
	return all.first(name)
}

func (all *Rules) first(name string) *rule {
	for _, r := range all.rules {
		if r.Matches(name) {
			return r
		}
	}
	return nil
}
