package admin

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"
	"unicode/utf8"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/prewarm"
)

// FolderQuery selects a page of the names that have a prefix, up to their next slash.
type FolderQuery struct {
	Bucket, Prefix string
	Page           string // Folder.Next of the page before; "" for the first
	Limit          int    // of folders and objects together
	Cached         bool   // the objects need CachedBytes
}

// Folder is the answer of GET /admin/objects: one page of a folder at S3. Names include the prefix.
type Folder struct {
	Folders []string       `json:"folders"` // each ends with a slash
	Objects []FolderObject `json:"objects"`
	Next    string         `json:"next"` // selects the next page; "" on the last one
}

// FolderObject is an object in a folder.
type FolderObject struct {
	Name      string `json:"name"`
	SizeBytes int64  `json:"size_bytes"`
	// If the request asks what is cached, either Unknown or both Cached and CachedBytes are set. Cached says that the
	// nodes have all bytes. Unknown says which node has not answered.
	Cached      *bool  `json:"cached,omitempty"`
	CachedBytes *int64 `json:"cached_bytes,omitempty"`
	Unknown     string `json:"unknown,omitempty"`
}

const (
	defaultFolderLimit = 100
	// maxPageBytes is the length of the longest token for a page. Some stores encode a whole name in it.
	maxPageBytes  = 4 * object.MaxNameBytes
	folderTimeout = 30 * time.Second
	// findersOfFolder is how many objects of a folder are looked up at once. A silent node delays a page of the default
	// size only once.
	findersOfFolder = defaultFolderLimit
)

func (h *handler) folder(w http.ResponseWriter, r *http.Request) {
	q, err := readFolderQuery(r, h.Settings())
	switch {
	case err != nil:
		writeError(w, http.StatusBadRequest, codeBadRequest, err.Error())
		return
	case isForeign(r.Context(), q.Bucket):
		refuseRequest(w, errForeign)
		return
	case !allowed(r.Context(), auth.List, q.Bucket, q.Prefix):
		writeError(w, http.StatusForbidden, codeForbidden,
			"the access rules of bucket "+q.Bucket+" do not allow your token to list this prefix")
		return
	case h.Folder == nil:
		refuse(w, http.StatusServiceUnavailable, codeUnavailable, "this node cannot list objects")
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), folderTimeout)
	defer cancel()
	v, err := h.Folder(ctx, q)
	if err != nil {
		writeError(w, http.StatusBadGateway, codeUnavailable, "cannot list bucket "+q.Bucket+" at S3: "+err.Error())
		return
	}
	if q.Cached && h.Find != nil {
		addCached(ctx, h.Find, q.Bucket, v.Objects)
	}
	v.Folders, v.Objects = listed(v.Folders), listed(v.Objects)
	writeJSON(w, http.StatusOK, v)
}

// addCached says what is cached of the objects that the sender of the request may read.
func addCached(ctx context.Context, find prewarm.Finder, bucket string, objects []FolderObject) {
	var all sync.WaitGroup
	for some := range slices.Chunk(objects, (len(objects)-1)/findersOfFolder+1) {
		all.Go(func() {
			for i, o := range some {
				if !mayRead(ctx, object.Key{Bucket: bucket, Name: o.Name}) {
					continue
				}
				f := find(ctx, bucket, object.Listed{Name: o.Name, Size: o.SizeBytes})
				if some[i].Unknown = f.Unknown; f.Unknown == "" {
					some[i].Cached, some[i].CachedBytes = &f.IsWhole, &f.Bytes
				}
			}
		})
	}
	all.Wait()
}

func readFolderQuery(r *http.Request, s *Settings) (FolderQuery, error) {
	p := parseQuery(r.URL.RawQuery)
	q := FolderQuery{
		Bucket: p.one("bucket"), Prefix: p.one("prefix"), Page: p.one("page"),
		Limit: p.limit(defaultFolderLimit, object.MaxListKeys), Cached: p.flag("cached"),
	}
	switch {
	case !s.has(q.Bucket):
		p.fail(fmt.Errorf("no bucket %q is configured on this node", q.Bucket))
	case len(q.Prefix) > object.MaxNameBytes || !utf8.ValidString(q.Prefix):
		p.fail(fmt.Errorf("prefix must be UTF-8 of at most %d bytes", object.MaxNameBytes))
	case len(q.Page) > maxPageBytes:
		p.fail(fmt.Errorf("page has more than %d bytes; it must be the value of next in an earlier answer",
			maxPageBytes))
	}
	return q, p.err
}
