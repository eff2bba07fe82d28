package graphql

import (
	"context"
	"errors"
	"net/url"
	"strconv"

	gql "github.com/graph-gophers/graphql-go"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// listing is S3's answer to ListObjectsV2.
type listing struct {
	Contents []struct {
		Key string
		version
	}
	Prefixes              []string `xml:"CommonPrefixes>Prefix"`
	NextContinuationToken string
	EncodingType          string
}

// decode undoes the encoding of the names, which some stores do not apply.
func (l *listing) decode() (err error) {
	if l.EncodingType != "url" {
		return nil
	}
	names := make([]*string, 0, len(l.Contents)+len(l.Prefixes))
	for i := range l.Contents {
		names = append(names, &l.Contents[i].Key)
	}
	for i := range l.Prefixes {
		names = append(names, &l.Prefixes[i])
	}
	for _, name := range names {
		if *name, err = url.QueryUnescape(*name); err != nil {
			return errDocument
		}
	}
	return nil
}

type listArguments struct {
	Prefix, Delimiter, After *string
	First                    gql.NullInt
}

func (a *listArguments) first() int {
	if a.First.Value == nil {
		return 100
	}
	return int(*a.First.Value)
}

// expectedBytes returns the usual size of the list. A query waits for that memory before it has the list.
func (a *listArguments) expectedBytes() int64 {
	const entryBytes = 512
	return int64(min(max(a.first(), 100), object.MaxListKeys)) * entryBytes
}

// query returns the query of the S3 request, which checks the values.
func (a *listArguments) query() string {
	parameters := []object.Field{
		{Name: "list-type", Value: "2"},
		{Name: "encoding-type", Value: "url"},
		{Name: "max-keys", Value: strconv.Itoa(a.first())},
	}
	for name, value := range map[string]*string{
		"prefix": a.Prefix, "delimiter": a.Delimiter, "continuation-token": a.After,
	} {
		if value != nil && *value != "" {
			parameters = append(parameters, object.Field{Name: name, Value: *value})
		}
	}
	return s3api.EncodeQuery(parameters)
}

// Objects resolves Query.objects.
func (*root) Objects(ctx context.Context, args listArguments) (*page, error) {
	p := &page{q: queryOf(ctx)}
	if p.q == nil {
		return p, nil
	}
	if err := p.q.pay(listPoints); err != nil {
		return nil, err
	}
	if err := p.q.holdAhead(args.expectedBytes()); err != nil {
		return nil, err
	}
	err := p.q.document("", args.query(), &p.listing)
	if err == nil {
		err = p.listing.decode()
	}
	if err != nil {
		return nil, p.q.fail(err)
	}
	if gql.HasSelectedField(ctx, "nodes") {
		err = p.q.growByElements("nodes", len(p.listing.Contents))
	}
	return p, errors.Join(err, p.q.growByElements("objects", 1))
}

// page resolves the type Page.
type page struct {
	q       *query // nil in a dry run
	listing listing
}

func (p *page) Nodes(ctx context.Context) ([]*node, error) {
	q, entries := p.q, p.listing.Contents
	if q == nil {
		return []*node{{}}, nil
	}
	nodes, hasHead := make([]*node, len(entries)), selectsHead(ctx)
	for i := range entries {
		if entries[i].Key == "" {
			return nil, q.fail(errDocument)
		}
		nodes[i] = &node{q: q, lookup: q.lookupOf(entries[i].Key), listed: &entries[i].version, hasHead: hasHead}
	}
	return nodes, q.payFor(ctx, hasHead, nodes...)
}

func (p *page) Prefixes() []string {
	for _, prefix := range p.listing.Prefixes {
		if p.q.text(prefix) != prefix {
			return nil
		}
	}
	return p.listing.Prefixes
}

func (p *page) Next() *string { return p.q.optionalText(p.listing.NextContinuationToken) }

// optionalText is budget.optional, but also for the nil query of a dry run, whose texts are all empty.
func (q *query) optionalText(s string) *string {
	if q == nil {
		return nil
	}
	return q.optional(s)
}
