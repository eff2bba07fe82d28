package hooks

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"html"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"rookery/internal/testkit/web"
)

// listKind is one of S3's four lists.
type listKind struct {
	query, root, entry, most string
	// marker and idMarker are the parameters for a later page, and next and nextID the elements that have their values.
	marker, next, idMarker, nextID string
}

var listKinds = []listKind{
	{"list-type=2", "ListBucketResult", "Contents", "max-keys", "continuation-token", "NextContinuationToken", "", ""},
	{"versions", "ListVersionsResult", "Version", "max-keys", "key-marker", "NextKeyMarker", "version-id-marker", "NextVersionIdMarker"},
	{
		"uploads", "ListMultipartUploadsResult", "Upload", "max-uploads",
		"key-marker", "NextKeyMarker", "upload-id-marker", "NextUploadIdMarker",
	},
	{"", "ListBucketResult", "Contents", "max-keys", "marker", "NextMarker", "", ""},
}

// listed is an entry of a list. Each name has the versions and uploads "1" and "2".
type listed struct {
	name, id string
	isPrefix bool
}

// entries returns the whole list of sorted names.
func (k *listKind) entries(names []string, prefix, delimiter string) (all []listed) {
	for _, name := range names {
		rest, ok := strings.CutPrefix(name, prefix)
		switch folder, _, isCut := strings.Cut(rest, delimiter); {
		case !ok:
		case isCut && delimiter != "":
			all = append(all, listed{name: prefix + folder + delimiter, isPrefix: true})
		case k.idMarker != "":
			all = append(all, listed{name: name, id: "1"}, listed{name: name, id: "2"})
		default:
			all = append(all, listed{name: name})
		}
	}
	return slices.Compact(all)
}

// listStore is an S3 that answers every GET with a list, and checks no signature. As some stores do, it has names in
// its tokens, and a marker even on the last page.
type listStore struct {
	url      string
	names    []string
	requests atomic.Int64
	// likeMinIO makes each token tell whether its request had one.
	likeMinIO atomic.Bool
}

func startListStore(t *testing.T, names []string) *listStore {
	s := &listStore{names: slices.Sorted(slices.Values(names))}
	server := web.Serve(t, s)
	s.url = server.URL
	return s
}

func (s *listStore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.requests.Add(1)
	q := r.URL.Query()
	k := listKinds[slices.IndexFunc(listKinds, func(k listKind) bool { return k.query == "" || q.Has(strings.TrimSuffix(k.query, "=2")) })]
	after, id := cmp.Or(strings.TrimPrefix(q.Get(k.marker), "token:"), q.Get("start-after")), cmp.Or(q.Get(k.idMarker), "last")
	if plain, err := base64.StdEncoding.DecodeString(q.Get("continuation-token")); err == nil && len(plain) > 0 {
		after, _, _ = strings.Cut(string(plain), "[minio_cache:")
	}
	all := slices.DeleteFunc(k.entries(s.names, q.Get("prefix"), q.Get("delimiter")), func(e listed) bool {
		return e.name < after || e.name == after && e.id <= id
	})
	most, _ := strconv.Atoi(cmp.Or(q.Get(k.most), "1000"))
	page := all[:min(most, len(all))]
	encode := func(name string) string { return strings.ReplaceAll(html.EscapeString(name), "\t", "&#x9;") }
	fmt.Fprintf(w, `<?xml version="1.0"?><%s xmlns="s3"><Prefix/><IsTruncated>%t</IsTruncated>`, k.root, len(page) < len(all))
	fmt.Fprintf(w, "<KeyCount>%d</KeyCount><MaxKeys>%d</MaxKeys>", len(page), most)
	if len(page) > 0 && k.marker == "continuation-token" {
		token := "token:" + encode(page[len(page)-1].name)
		if s.likeMinIO.Load() {
			token = base64.StdEncoding.EncodeToString(fmt.Appendf(nil, "%s[minio_cache:v2,%t]", page[len(page)-1].name, q.Has(k.marker)))
		}
		fmt.Fprintf(w, "<%s>%s</%[1]s>", k.next, token)
	}
	if q.Get("encoding-type") == "url" {
		encode = url.QueryEscape
		fmt.Fprint(w, "<EncodingType>url</EncodingType>")
	}
	if len(page) > 0 && k.marker != "continuation-token" {
		last := page[len(page)-1]
		fmt.Fprintf(w, "<%s>%s</%[1]s><%[3]s>%s</%[3]s>", k.next, encode(last.name), cmp.Or(k.nextID, "Unused"), last.id)
	}
	for _, e := range page {
		if !e.isPrefix {
			fmt.Fprintf(w, "<%s><Key>%s</Key><Id>%s</Id><Size>1</Size></%[1]s>", k.entry, encode(e.name), e.id)
		}
	}
	for _, e := range page {
		if e.isPrefix {
			fmt.Fprintf(w, "<CommonPrefixes><Prefix>%s</Prefix></CommonPrefixes>", encode(e.name))
		}
	}
	fmt.Fprintf(w, "</%s>", k.root)
}
