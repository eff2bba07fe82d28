package iam

import (
	"errors"
	"fmt"
	"strings"

	"rookery/internal/auth/authn"
	"rookery/internal/object"
)

// Policy is a parsed session policy. It is immutable and safe for concurrent use.
type Policy struct {
	statements []statement
	text       string
}

type statement struct {
	isDeny     bool
	actions    actions
	resources  anyOf       // each without the beginning of its ARN: "bucket" or "bucket/name"
	conditions []condition // must all be met
	// withoutLists has the actions of those values of Action that match no list.
	withoutLists actions
}

// condition is one key of one operator.
type condition struct {
	isOnDelimiter bool // the key is s3:delimiter, and otherwise s3:prefix
	values        anyOf
}

// Text returns the policy as compact JSON, without its Id.
func (p *Policy) Text() string { return p.text }

// checkConditions refuses a Deny that names an action for which its condition can never be met, because its author
// would rely on it.
func (p *Policy) checkConditions() error {
	for _, s := range p.statements {
		if s.isDeny && len(s.conditions) > 0 && s.withoutLists != 0 {
			return fmt.Errorf("a Deny of %s cannot have a Condition, whose keys only lists have",
				s.withoutLists.first())
		}
	}
	return nil
}

var (
	errUnknownOperation = errors.New("a session with a policy cannot use this operation")
	errDotSegment       = errors.New(`a session with a policy cannot use a name with a "." or ".." segment`)
)

// Allow implements authn.Restriction. The Guard calls it for each reading of a name.
func (p *Policy) Allow(r *authn.Request) error {
	needed := neededFor(r)
	switch {
	case needed == 0:
		return errUnknownOperation
	case authn.HasDotSegment(r.Name):
		return errDotSegment
	}
	t := targetOf(r, needed)
	var allowed, denied actions
	for i := range p.statements {
		switch s := &p.statements[i]; {
		case s.actions&needed == 0:
		case s.isDeny && s.mayCover(&t):
			denied |= s.actions
		case !s.isDeny && s.covers(&t):
			allowed |= s.actions
		}
	}
	if missing := needed&^allowed | needed&denied; missing != 0 {
		return fmt.Errorf("the session's policy does not allow %s", missing.first())
	}
	return nil
}

// target is what the statements are compared with.
type target struct {
	resource          string
	prefix, delimiter string
	isList            bool // of objects, versions or uploads
	hasPrefix         bool // the request has the condition key s3:prefix. A list without a prefix has an empty one
	hasDelimiter      bool // the request has the condition key s3:delimiter
	// isAmbiguous says that the name has an empty or a dot segment, so that a store may take it for another one.
	isAmbiguous bool
	mayBeFile   bool // the name ends with a slash, which the store may drop
	// mayBePath says that the store may read the prefix as a path. It is set only for lists of uploads, because the
	// Guard already checks both readings of other lists.
	mayBePath bool
}

func targetOf(r *authn.Request, needed actions) target {
	switch {
	case needed == listAllBuckets: // only the resource * matches
		return target{}
	case needed&withKeys != 0:
		return target{
			resource: r.Bucket, isList: true, isAmbiguous: authn.HasEmptySegment(r.Name),
			prefix: r.Name, hasPrefix: true,
			delimiter: r.Operation.List.Delimiter, hasDelimiter: r.Operation.HasDelimiter,
		}
	case needed == listUploads:
		l := &r.Operation.List
		return target{
			resource: r.Bucket, isList: true, prefix: l.Prefix, delimiter: l.Delimiter, mayBePath: !r.LiteralNames,
			isAmbiguous: authn.HasEmptySegment(l.Prefix) || authn.HasDotSegment(l.Prefix),
		}
	case needed&ofBuckets != 0:
		return target{resource: r.Bucket}
	}
	return target{
		resource: r.Bucket + "/" + r.Name, isAmbiguous: authn.HasEmptySegment(r.Name),
		mayBeFile: !r.LiteralNames && strings.HasSuffix(r.Name, "/"),
	}
}

func (s *statement) covers(t *target) bool {
	for _, c := range s.conditions {
		if !c.isMet(t, s.isDeny) {
			return false
		}
	}
	return s.resources.matches(t.resource)
}

// isMet compares the target with the condition's values. An Allow needs the key, as at AWS. A Deny applies to every
// list: one without a delimiter shows the same names as one with an empty delimiter, and MinIO has the keys for uploads
// too.
func (c *condition) isMet(t *target, isDeny bool) bool {
	value, hasKey := t.prefix, t.hasPrefix
	if c.isOnDelimiter {
		value, hasKey = t.delimiter, t.hasDelimiter
	}
	isCompared := hasKey || isDeny && t.isList
	return isCompared && c.values.matches(value)
}

// mayCover is covers for a Deny, which applies to every name that a store could take the target for.
func (s *statement) mayCover(t *target) bool {
	if t.isAmbiguous || s.covers(t) {
		return true
	}
	if t.mayBePath {
		resolved := *t
		resolved.prefix = object.Resolve(t.prefix)
		return s.covers(&resolved)
	}
	return t.mayBeFile && s.covers(&target{resource: strings.TrimSuffix(t.resource, "/")})
}
