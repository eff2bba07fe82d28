package config

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
)

// Condition is a condition on a token's claims or on the requested object's name. Exactly one of
// Claim, Paths, And, Or and Not is set.
type Condition struct {
	// Claim is the path of a claim, one name for each level.
	Claim    []string
	Operator string
	// Values are string, bool, int64 or float64. Only "in" has several. "regex" has an expression,
	// and "exists" a bool.
	Values []any

	Paths   []PathPattern // the object's name matches one of them
	And, Or []Condition
	Not     *Condition
}

var operators = []string{"equals", "in", "contains", "gt", "lt", "gte", "lte", "regex", "exists"}

// maxConditionDepth bounds how deep conditions are nested.
const maxConditionDepth = 16

// conditions is a list of conditions. depth is how many conditions contain it.
func conditions(to *[]Condition, depth int) value {
	return value{
		field: to, kind: "list of conditions", initial: "none", schema: listOf(schema{"$ref": conditionSchema}),
		read: func(s *section, key string) {
			if s.has(key) && s.isEmpty(key) && !s.off {
				s.fail(key, "want at least one condition: leave the key out for none")
			}
			for _, one := range s.list(key) {
				*to = append(*to, readCondition(one, depth))
			}
		},
		shown: func() any {
			if len(*to) == 0 {
				return nil
			}
			all := make([]yaml.MapSlice, len(*to))
			for i := range *to {
				all[i] = (*to)[i].keys(0).shown()
			}
			return all
		},
	}
}

func (c *Condition) keys(depth int) keys {
	return keys{
		key("claim", c.claim(), "realm_access.roles",
			"The [claim](../guide/access.md#claims) to compare. "+
				"A list or dots select nested claims, but a name with `/` or `:` is never split"),
		key("operator", choice(&c.Operator, "", oneOf(operators...)...), "contains",
			"`contains` finds an element or substring. `regex` (RE2) must match the whole text"),
		key("value", c.value(), "admin", "What the claim is compared with"),
		key("path", c.path(), `"/users/${sub}/**"`,
			"[Patterns](../guide/access.md#claims), one of which the object's key must match. "+
				"`${…}` is a claim, not an environment variable"),
		key("and", conditions(&c.And, depth+1), "[{claim: n, operator: gt, value: 5}]", "All of them are met"),
		key("or", conditions(&c.Or, depth+1), "[{claim: n, operator: lte, value: 5}]", "One of them is met"),
		key("not", c.not(depth), "{claim: guest, operator: exists}",
			"Negates a condition. A missing or mistyped claim still fails, except with `exists`"),
	}
}

// readCondition reads one condition, which has exactly one of five keys.
func readCondition(s *section, depth int) (c Condition) {
	if depth > maxConditionDepth {
		s.doc.fail(s.at, "%s: conditions within conditions, more than %d deep", s.name(), maxConditionDepth)
		s.off = true
	}
	kinds := slices.DeleteFunc([]string{"claim", "path", "and", "or", "not"},
		func(key string) bool { return !s.has(key) })
	if len(kinds) != 1 && !s.off {
		s.doc.fail(s.at, "%s: want one of claim, path, and, or, not, got %d", s.name(), len(kinds))
	}
	s.read(c.keys(depth))
	if s.has("claim") {
		s.missing("operator")
		return c
	}
	for _, key := range []string{"operator", "value"} {
		if s.has(key) {
			s.doc.fail(s.keyAt(key), "%s: belongs to a claim", s.key(key))
		}
	}
	return c
}

func (c *Condition) claim() value {
	return value{
		kind: "text or list", schema: oneOrList(),
		shown: func() any { return orNil(mapped(c.Claim, escape)) },
		read: func(s *section, key string) {
			names, at := scalars(s, key, s.oneOrMore(key), "text", scalar.asText)
			c.Claim = names
			if len(names) == 1 && !s.isList(key) {
				c.Claim = claimPath(names[0])
			}
			if slices.Contains(c.Claim, "") {
				s.doc.fail(at[0], "%s: %q has an empty name", s.key(key), names[0])
			}
		},
	}
}

func (c *Condition) not(depth int) value {
	return value{
		kind: "condition", schema: schema{"$ref": conditionSchema},
		shown: func() any {
			if c.Not == nil {
				return nil
			}
			return c.Not.keys(0).shown()
		},
		read: func(s *section, key string) {
			if s.has(key) {
				inner := readCondition(s.section(key), depth+1)
				c.Not = &inner
			}
		},
	}
}

func (c *Condition) value() value {
	return value{
		kind: "text, number, true or false; a list for `in`", initial: "`true` for `exists`",
		schema: schema{"type": []string{"string", "number", "boolean", "array"}},
		read:   c.readValues,
		shown: func() any {
			all := slices.Clone(c.Values)
			for i, value := range all {
				if text, ok := value.(string); ok {
					all[i] = escape(text)
				}
			}
			switch {
			case len(all) == 0:
				return nil
			case c.Operator == "in":
				return all
			}
			return all[0]
		},
	}
}

func (c *Condition) readValues(s *section, key string) {
	all, at := scalars(s, key, s.oneOrMore(key), "a text, a number, or true or false", scalar.value)
	c.Values = all
	switch {
	case c.Operator == "":
	case !s.has(key) && c.Operator == "exists":
		c.Values = []any{true}
	case !s.has(key):
		s.missing(key)
	case c.Operator != "in" && s.isList(key):
		s.fail(key, "%s takes one value: a list is for in", c.Operator)
	case c.Operator == "in" && !s.isList(key):
		s.fail(key, "in takes a list of values")
	case s.isEmpty(key):
		s.fail(key, "want at least one value")
	}
	for i, value := range all {
		if problem := checkValue(c.Operator, value); problem != "" {
			s.doc.fail(at[i], "%s: %s", s.key(key), problem)
		}
	}
}

func checkValue(operator string, value any) (problem string) {
	text, isText := value.(string)
	_, isBool := value.(bool)
	switch operator {
	case "gt", "lt", "gte", "lte":
		if isText || isBool {
			return operator + " compares numbers"
		}
	case "exists":
		if !isBool {
			return "want true or false"
		}
	case "regex":
		if _, err := regexp.Compile(text); !isText || err != nil {
			return "want a regular expression (RE2)"
		}
	}
	return ""
}

// decimal is a number as in JSON.
var decimal = regexp.MustCompile(`^-?[0-9]+(\.[0-9]+)?([eE][-+]?[0-9]+)?$`)

// value returns a truth value or a number if the file has one without quotes, else text. Values
// from the environment are text.
func (v scalar) value() (value any, problem string) {
	_, plain := v.number()
	_, isBool := v.node.(*ast.BoolNode)
	switch {
	case v.filled:
	case isBool:
		return strings.EqualFold(v.text, "true"), ""
	case plain && decimal.MatchString(v.text):
		if n, err := strconv.ParseInt(v.text, 10, 64); err == nil {
			return n, ""
		}
		n, err := strconv.ParseFloat(v.text, 64)
		if err != nil {
			return nil, "the number " + v.source + " is too large"
		}
		return n, ""
	}
	text, problem := v.asText()
	if problem != "" {
		return nil, problem
	}
	return text, ""
}

func hasPaths(all []Condition) bool {
	return slices.ContainsFunc(all, func(c Condition) bool {
		return len(c.Paths) > 0 || hasPaths(c.And) || hasPaths(c.Or) || c.Not != nil && hasPaths([]Condition{*c.Not})
	})
}
