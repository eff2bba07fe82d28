package graphql

import (
	"encoding/xml"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// lookup has the inner requests about one key. A query makes each of them once, however many fields need it.
type lookup struct {
	key                string
	paidRead, paidTags bool // guarded by query.lookupsMu

	head    func() (*head, error)
	tags    func() ([]pair, error)
	mayRead func() (*serve.Reply, error)
	images  map[string]func() (*imageInfo, error) // by the request's query; guarded by query.lookupsMu
}

// version has the fields that both a list and a HEAD show.
type version struct {
	Size         int64
	ETag         string
	LastModified time.Time
}

// head is the response to a HEAD.
type head struct {
	version
	contentType, cache string
	metadata           []pair
	isOfKey            bool // it describes the key's own object: neither a variant, nor what a hook has chosen
}

type pair struct{ Key, Value string }

func (q *query) lookupOf(key string) *lookup {
	q.lookupsMu.Lock()
	defer q.lookupsMu.Unlock()
	if q.lookups[key] == nil {
		q.lookups[key] = &lookup{
			key:  key,
			head: sync.OnceValues(func() (*head, error) { return q.head(key) }),
			tags: sync.OnceValues(func() ([]pair, error) {
				var document struct {
					Tags []pair `xml:"TagSet>Tag"`
				}
				err := q.document(key, "tagging", &document)
				return document.Tags, err
			}),
			mayRead: sync.OnceValues(func() (*serve.Reply, error) {
				return q.do(serve.Inner{Method: http.MethodGet, Name: key, OnlyAsk: true})
			}),
		}
	}
	return q.lookups[key]
}

// do makes an inner request. A redirect by a hook is an error.
func (q *query) do(in serve.Inner) (*serve.Reply, error) {
	if err := q.ctx.Err(); err != nil {
		return nil, err
	}
	reply, err := q.caller.Do(q.ctx, in)
	if err == nil && reply.Status >= http.StatusMultipleChoices {
		return nil, &s3api.Error{Status: reply.Status, Code: "Redirect", Message: "The request is redirected."}
	}
	return reply, err
}

func (q *query) head(key string) (*head, error) {
	reply, err := q.do(serve.Inner{Method: http.MethodHead, Name: key})
	if err != nil {
		return nil, err
	}
	h, size := &head{isOfKey: !reply.IsVariant && reply.Name == key}, 0
	for _, f := range reply.Header {
		size += len(f.Name) + len(f.Value)
		switch name := strings.ToLower(f.Name); name {
		case "content-length":
			h.Size, _ = strconv.ParseInt(f.Value, 10, 64) // the node has written it
		case "etag":
			h.ETag = f.Value
		case "last-modified":
			h.LastModified, _ = http.ParseTime(f.Value) // the zero time is null
		case "content-type":
			h.contentType = f.Value
		case "x-cache":
			h.cache = f.Value
		default:
			if name, ok := strings.CutPrefix(name, "x-amz-meta-"); ok {
				h.metadata = append(h.metadata, pair{name, f.Value})
			}
		}
	}
	slices.SortStableFunc(h.metadata, func(a, b pair) int { return strings.Compare(a.Key, b.Key) })
	return h, q.hold(int64(size))
}

// document gets one of S3's documents, and decodes it.
func (q *query) document(key, rawQuery string, into any) error {
	document := heldBuffer{budget: &q.budget}
	if _, err := q.do(serve.Inner{Method: http.MethodGet, Name: key, Query: rawQuery, Body: &document}); err != nil {
		return err
	}
	if err := xml.Unmarshal(document.text, into); err != nil {
		return fmt.Errorf("%w: %w", errDocument, err)
	}
	return nil
}

var errDocument = &s3api.Error{
	Status: http.StatusBadGateway, Code: "BadGateway", Message: "The origin has sent a malformed document.",
}
