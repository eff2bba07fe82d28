package graphql

import (
	"errors"
	"strings"
	"time"

	gql "github.com/graph-gophers/graphql-go"
)

// node resolves the type Object. The zero node is the one of a dry run.
type node struct {
	q       *query
	lookup  *lookup
	listed  *version // nil if the object is not from a list
	hasHead bool     // the query has paid for a HEAD
}

// version returns what the list shows, unless the HEAD has found a newer version of the same object.
func (n *node) version() version {
	switch {
	case n.q == nil:
		return version{}
	case !n.hasHead:
		return *n.listed
	}
	h, err := n.lookup.head()
	if n.listed == nil { // the HEAD has succeeded
		return h.version
	}
	if err == nil && h.isOfKey && h.ETag != n.listed.ETag &&
		!h.LastModified.Before(n.listed.LastModified.Truncate(time.Second)) {
		return h.version
	}
	return *n.listed
}

func (n *node) Key() string {
	if n.q == nil {
		return ""
	}
	return n.q.text(n.lookup.key)
}

func (n *node) Size() int64Scalar { return int64Scalar(n.version().Size) }

func (n *node) ETag() *string {
	etag := n.version().ETag
	if strings.HasPrefix(etag, `"`) { // a weak one keeps its form
		etag = strings.Trim(etag, `"`)
	}
	return n.q.optionalText(etag)
}

func (n *node) LastModified() *gql.Time {
	at := n.version().LastModified
	if at.IsZero() {
		return nil
	}
	return &gql.Time{Time: at.UTC().Truncate(time.Second)} // a HEAD has no fractions
}

// head returns the object's HEAD, or the error for a field that needs it.
func (n *node) head() (*head, error) {
	if n.q == nil {
		return &head{}, nil
	}
	h, err := n.lookup.head()
	if err != nil {
		return nil, n.q.fail(err)
	}
	return h, nil
}

func (n *node) ContentType() (*string, error) {
	h, err := n.head()
	if err != nil {
		return nil, err
	}
	return n.q.optionalText(h.contentType), nil
}

func (n *node) Cache() (*string, error) {
	h, err := n.head()
	if err != nil {
		return nil, err
	}
	return n.q.optionalText(h.cache), nil
}

func (n *node) Metadata() (*[]pairResolver, error) {
	h, err := n.head()
	if err != nil {
		return nil, err
	}
	return n.pairs("metadata", h.metadata)
}

func (n *node) Tags() (*[]pairResolver, error) {
	if n.q == nil {
		return n.pairs("tags", nil)
	}
	tags, err := n.lookup.tags()
	if err != nil {
		return nil, n.q.fail(err)
	}
	return n.pairs("tags", tags)
}

// pairs returns the value of the field with that name.
func (n *node) pairs(field string, pairs []pair) (*[]pairResolver, error) {
	if n.q == nil {
		return &[]pairResolver{{}}, nil
	}
	all, textBytes := make([]pairResolver, len(pairs)), 0
	for i, p := range pairs {
		all[i], textBytes = pairResolver{p}, textBytes+max(encodedBytes(p.Key), encodedBytes(p.Value))
	}
	return &all, errors.Join(n.q.growByElements(field, len(pairs)), n.q.grow(textBytes*n.q.plan.widths[field]))
}

// pairResolver resolves the type Pair.
type pairResolver struct{ pair pair }

func (p pairResolver) Name() string  { return p.pair.Key }
func (p pairResolver) Value() string { return p.pair.Value }

// int64Scalar is the scalar Int64, because GraphQL's Int has 32 bits.
type int64Scalar int64

func (int64Scalar) ImplementsGraphQLType(name string) bool { return name == "Int64" }

func (*int64Scalar) UnmarshalGraphQL(any) error { return errors.New("no argument is an Int64") }
