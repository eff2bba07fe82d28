package auth

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"rookery/internal/auth/authn"
)

// truth is the result of a condition, in three-valued logic. It is unknown if a claim is missing or has a type that
// cannot be compared. Not leaves an unknown result unknown, so a request is allowed only if the
// result is certain.
type truth int8

const (
	unmet   truth = -1
	unknown truth = 0
	met     truth = 1
)

func truthOf(is bool) truth {
	if is {
		return met
	}
	return unmet
}

// Condition is a condition on a token's claims and on the requested name. Immutable.
type Condition interface {
	evaluate(r *Request, who *Identity) truth
}

// All is met if all conditions are, and if there are none.
type All []Condition

func (all All) evaluate(r *Request, who *Identity) truth {
	worst := met
	for _, c := range all {
		if worst = min(worst, c.evaluate(r, who)); worst == unmet {
			break
		}
	}
	return worst
}

// allows reports whether all conditions are met, in both readings of the name. If the names follow, it reports whether
// they can be.
func (all All) allows(r *Request, who *Identity) bool {
	if r.NamesFollow {
		return withNames(met, all, r, who) == met
	}
	if all.evaluate(r, who) != met {
		return false
	}
	second := r.SecondReading()
	return second == nil || all.evaluate(second, who) == met
}

// withNames evaluates a condition as if each condition on names had the given result.
func withNames(names truth, c Condition, r *Request, who *Identity) truth {
	switch c := c.(type) {
	case *PathPattern:
		return names
	case Not:
		return -withNames(-names, c.Condition, r, who)
	case All:
		worst := met
		for _, one := range c {
			worst = min(worst, withNames(names, one, r, who))
		}
		return worst
	case Any:
		best := unmet
		for _, one := range c {
			best = max(best, withNames(names, one, r, who))
		}
		return best
	}
	return c.evaluate(r, who)
}

// Any is met if one condition is.
type Any []Condition

func (any Any) evaluate(r *Request, who *Identity) truth {
	best := unmet
	for _, c := range any {
		if best = max(best, c.evaluate(r, who)); best == met {
			break
		}
	}
	return best
}

// Not is met if the condition is unmet.
type Not struct{ Condition }

func (n Not) evaluate(r *Request, who *Identity) truth {
	is := n.Condition.evaluate(r, who)
	if r.Action == Buckets && ofNames(n.Condition) {
		return is // a client that may not read some names may still read others in the bucket
	}
	return -is
}

// ofNames reports whether a condition depends only on names.
func ofNames(c Condition) bool {
	other := func(c Condition) bool { return !ofNames(c) }
	switch c := c.(type) {
	case *PathPattern:
		return true
	case Any:
		return !slices.ContainsFunc(c, other)
	case All:
		return !slices.ContainsFunc(c, other)
	}
	return false
}

// claim compares one claim.
type claim struct {
	path    []string
	compare func(value any) truth
}

// NewClaim returns a condition on the claim at a path of names. The operators are equals, in,
// contains, gt, lt, gte, lte, regex and exists. The values are strings, booleans, int64 and
// float64; only "in" takes more than one.
//
// A claim that is null counts as missing. regex must match the whole string. contains finds a
// substring in a string, or an element in an array.
func NewClaim(path []string, operator string, values ...any) (Condition, error) {
	if len(path) == 0 || len(values) == 0 || len(values) > 1 && operator != "in" {
		return nil, fmt.Errorf("a condition %s on a claim with %d names and %d values",
			operator, len(path), len(values))
	}
	compare, err := comparison(operator, values)
	if err != nil {
		return nil, err
	}
	return &claim{path, compare}, nil
}

func comparison(operator string, values []any) (func(any) truth, error) {
	want := values[0]
	switch operator {
	case "equals", "in":
		return func(got any) truth { return equalsAny(got, values) }, nil
	case "contains":
		return func(got any) truth { return contains(got, want) }, nil
	case "exists":
		exists, ok := want.(bool)
		if !ok {
			return nil, fmt.Errorf("exists needs true or false, not %v", want)
		}
		return func(got any) truth { return truthOf((got != nil) == exists) }, nil
	case "regex":
		text, _ := want.(string)
		if _, err := regexp.Compile(text); err != nil || text == "" {
			return nil, fmt.Errorf("regex needs a valid regular expression, not %v", want)
		}
		whole := regexp.MustCompile(`\A(?:` + text + `)\z`)
		return func(got any) truth {
			if text, ok := got.(string); ok {
				return truthOf(whole.MatchString(text))
			}
			return unknown
		}, nil
	}
	holds := map[string]func(int) bool{
		"gt":  func(order int) bool { return order > 0 },
		"lt":  func(order int) bool { return order < 0 },
		"gte": func(order int) bool { return order >= 0 },
		"lte": func(order int) bool { return order <= 0 },
	}[operator]
	if _, isNumber := numberOf(want); holds == nil || !isNumber {
		return nil, fmt.Errorf("no condition %s with %v", operator, want)
	}
	return func(got any) truth {
		if order, ok := compareNumbers(got, want); ok {
			return truthOf(holds(order))
		}
		return unknown
	}, nil
}

func (c *claim) evaluate(_ *Request, who *Identity) truth {
	if known := resultsOf(who).get(&c.path); known != nil {
		return known.truth
	}
	is := c.compare(authn.FindClaim(who.Claims, c.path))
	resultsOf(who).add(result{path: &c.path, truth: is})
	return is
}

// equalsAny compares strings, numbers and booleans. An array or object equals no value.
func equalsAny(got any, values []any) truth {
	switch got.(type) {
	case string, bool, json.Number:
		return truthOf(slices.ContainsFunc(values, func(want any) bool { return equal(got, want) }))
	}
	return unknown
}

func equal(got, want any) bool {
	if order, ok := compareNumbers(got, want); ok {
		return order == 0
	}
	if _, isNumber := got.(json.Number); isNumber {
		return false // the underlying type of json.Number is string
	}
	return got == want
}

func contains(got, want any) truth {
	switch got := got.(type) {
	case []any:
		return truthOf(slices.ContainsFunc(got, func(one any) bool { return equalsAny(one, []any{want}) == met }))
	case string:
		if text, ok := want.(string); ok {
			return truthOf(strings.Contains(got, text))
		}
	}
	return unknown
}

// number is a JSON number. It is exact if it fits into an int64.
type number struct {
	integer int64
	exact   bool
	float   float64
}

func numberOf(value any) (number, bool) {
	switch value := value.(type) {
	case int64:
		return number{value, true, float64(value)}, true
	case float64:
		return number{float: value}, true
	case json.Number:
		if integer, err := strconv.ParseInt(string(value), 10, 64); err == nil {
			return number{integer, true, float64(integer)}, true
		}
		float, err := value.Float64()
		return number{float: float}, err == nil
	}
	return number{}, false
}

func compareNumbers(a, b any) (order int, ok bool) {
	x, ok := numberOf(a)
	y, ok2 := numberOf(b)
	switch {
	case !ok || !ok2:
		return 0, false
	case x.exact && y.exact && x.integer < y.integer, !(x.exact && y.exact) && x.float < y.float:
		return -1, true
	case x.exact && y.exact && x.integer > y.integer, !(x.exact && y.exact) && x.float > y.float:
		return 1, true
	}
	return 0, true
}
