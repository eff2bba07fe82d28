package iam

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"rookery/internal/auth/authn"
)

var (
	actionName = regexp.MustCompile(`^(?i:s3):([A-Za-z0-9*?]{1,128})$`)
	arnOfS3    = regexp.MustCompile(`^arn:(?:[a-z0-9-]+|\*):s3:::`)
)

// Parse returns the policy of a JSON document. The error names the first element that is not supported.
func Parse(text string) (*Policy, error) {
	source := []byte(strings.TrimPrefix(text, "\ufeff")) // as an editor may have saved it
	document, err := authn.ParseObject(source)
	if err != nil {
		return nil, fmt.Errorf("the policy is not valid: %w", err)
	}
	if err := onlyElements(document, "Version", "Id", "Statement"); err != nil {
		return nil, err
	}
	if version, ok := document["Version"]; ok && version != "2012-10-17" && version != "2008-10-17" {
		return nil, inElement("Version", errors.New("must be 2012-10-17"))
	}
	if _, hasID := document["Id"]; hasID { // it means nothing, and would only lengthen the token
		delete(document, "Id")
		source, _ = json.Marshal(document) // it has been parsed
	}
	var compact bytes.Buffer
	_ = json.Compact(&compact, source) // it has been parsed
	p := &Policy{text: compact.String()}
	if p.statements, err = parseEach(document["Statement"], parseStatement); err != nil {
		return nil, inElement("Statement", err)
	}
	if err := p.checkConditions(); err != nil {
		return nil, err
	}
	return p, nil
}

func inElement(name string, err error) error { return fmt.Errorf("%s: %w", name, err) }

func onlyElements(object map[string]any, known ...string) error {
	for _, name := range slices.Sorted(maps.Keys(object)) {
		if !slices.Contains(known, name) {
			return fmt.Errorf("the element %.64q is not supported", name)
		}
	}
	return nil
}

// parseEach parses an element that has one value of the type V, or a list of them.
func parseEach[V, T any](element any, parse func(V) (T, error)) (all []T, err error) {
	values, isList := element.([]any)
	if !isList && element != nil {
		values = []any{element}
	}
	if len(values) == 0 {
		return nil, errors.New("a value is missing")
	}
	for _, value := range values {
		typed, ok := value.(V)
		if !ok {
			return nil, errors.New("a value has the wrong type")
		}
		one, err := parse(typed)
		if err != nil {
			return nil, err
		}
		all = append(all, one)
	}
	return all, nil
}

// parseStatement returns a statement without actions for one that only allows KMS: the nodes use their own keys there.
func parseStatement(object map[string]any) (s statement, err error) {
	if err := onlyElements(object, "Sid", "Effect", "Action", "Resource", "Condition"); err != nil {
		return s, err
	}
	if s.isDeny = object["Effect"] == "Deny"; !s.isDeny && object["Effect"] != "Allow" {
		return s, inElement("Effect", errors.New("must be Allow or Deny"))
	}
	if !s.isDeny && isOfKMS(object["Action"]) {
		return s, nil
	}
	sets, err := parseEach(object["Action"], parseAction)
	if err != nil {
		return s, inElement("Action", err)
	}
	for _, set := range sets {
		s.actions |= set
		if set&lists == 0 {
			s.withoutLists |= set
		}
	}
	if s.resources, err = parseEach(object["Resource"], parseResource); err != nil {
		return s, inElement("Resource", err)
	}
	if element, ok := object["Condition"]; ok {
		if s.conditions, err = parseCondition(element); err != nil {
			return s, inElement("Condition", err)
		}
	}
	return s, nil
}

func isOfKMS(element any) bool {
	all, err := parseEach(element, func(name string) (bool, error) {
		return strings.HasPrefix(strings.ToLower(name), "kms:"), nil
	})
	return err == nil && !slices.Contains(all, false)
}

func parseAction(text string) (actions, error) {
	if text == "*" {
		return actionsLike(text), nil
	}
	found := actionName.FindStringSubmatch(text)
	if found == nil {
		return 0, fmt.Errorf("%.64q is no action of S3", text)
	}
	return actionsLike(found[1]), nil
}

func parseResource(text string) (pattern, error) {
	start := arnOfS3.FindString(text)
	if text != "*" && (start == "" || start == text) {
		return nil, fmt.Errorf("%.128q is not arn:PARTITION:s3:::BUCKET, with or without a key", text)
	}
	p, err := parsePattern(text[len(start):], true)
	if err != nil {
		return nil, fmt.Errorf("%.128q: %w", text, err)
	}
	return p, nil
}

func parseCondition(element any) (all []condition, err error) {
	operators, ok := element.(map[string]any)
	if !ok {
		return nil, errors.New("must be an object")
	}
	if err := onlyElements(operators, "StringLike", "StringEquals"); err != nil {
		return nil, err
	}
	for _, operator := range slices.Sorted(maps.Keys(operators)) {
		conditions, err := parseKeys(operators[operator], operator == "StringLike")
		if err != nil {
			return nil, inElement(operator, err)
		}
		all = append(all, conditions...)
	}
	return all, nil
}

// parseKeys parses the keys of one operator.
func parseKeys(element any, hasWildcards bool) (all []condition, err error) {
	keys, _ := element.(map[string]any)
	if len(keys) == 0 {
		return nil, errors.New("a key is missing")
	}
	for _, name := range slices.Sorted(maps.Keys(keys)) {
		c := condition{isOnDelimiter: strings.EqualFold(name, "s3:delimiter")}
		if !c.isOnDelimiter && !strings.EqualFold(name, "s3:prefix") {
			return nil, fmt.Errorf("the key %.64q is not supported", name)
		}
		if slices.ContainsFunc(all, func(other condition) bool { return other.isOnDelimiter == c.isOnDelimiter }) {
			return nil, fmt.Errorf("the key %q must occur only once", name)
		}
		c.values, err = parseEach(keys[name], func(text string) (pattern, error) {
			p, err := parsePattern(text, hasWildcards)
			if err != nil {
				return nil, fmt.Errorf("%.128q: %w", text, err)
			}
			return p, nil
		})
		if err != nil {
			return nil, err
		}
		all = append(all, c)
	}
	return all, nil
}
