package mirror

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"sync"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/internal/object/hubname"
	"rookery/internal/purge"
)

const (
	// maxTreeBytes limits the JSON of a tree that the mirror uses. That is enough for about 15,000 files.
	maxTreeBytes = 4 << 20
	// maxParsedBytes limits the JSON of the trees that a node keeps in memory. They take about twice as much.
	maxParsedBytes = 8 << 20
)

// snapshot is one commit of a repository.
type snapshot struct {
	repo   hubname.Repo
	commit string
}

func (s snapshot) file(path string) hubname.Name {
	return hubname.Name{Repo: s.repo, Subject: hubname.File, Revision: s.commit, Path: path}
}

func (s snapshot) description(query string) hubname.Name {
	return hubname.Name{Repo: s.repo, Subject: hubname.Info, Revision: s.commit, Query: query}
}

// firstPage returns the name of the first page of the whole tree.
func (s snapshot) firstPage() hubname.Name {
	return hubname.Name{Repo: s.repo, Subject: hubname.Tree, Revision: s.commit, Query: "recursive=true"}
}

// entry is a file or a folder in a tree.
type entry struct {
	path, etag string
	size       int64
	isFile     bool
	text       json.RawMessage // as the Hub has sent it
}

// UnmarshalJSON implements json.Unmarshaler.
func (e *entry) UnmarshalJSON(text []byte) error {
	var sent struct {
		Type, Path, OID string
		Size            int64
		LFS             *struct{ OID string }
	}
	err := json.Unmarshal(text, &sent)
	if sent.LFS != nil {
		sent.OID = sent.LFS.OID
	}
	*e = entry{
		path: sent.Path, etag: `"` + sent.OID + `"`, size: max(sent.Size, 0), isFile: sent.Type == "file",
		text: slices.Clone(text),
	}
	return err
}

// tree has all entries of a commit. Immutable.
type tree struct {
	entries []*entry // in the Hub's order
	byPath  map[string]*entry
	pages   []storedFile
	bytes   int64
}

// etagOf returns the ETag of a file; "" if the tree lacks it, or is nil.
func (t *tree) etagOf(path string) string {
	if t == nil || t.byPath[path] == nil || !t.byPath[path].isFile {
		return ""
	}
	return t.byPath[path].etag
}

// below returns the entries in a folder, which is "" for the root.
func (t *tree) below(folder string, isRecursive bool) (found []*entry) {
	if folder != "" {
		folder += "/"
	}
	for _, e := range t.entries {
		if rest, ok := strings.CutPrefix(e.path, folder); ok && (isRecursive || !strings.Contains(rest, "/")) {
			found = append(found, e)
		}
	}
	return found
}

// tree returns the tree of a commit; nil unless the cluster has all its pages, and they are within maxTreeBytes.
func (b *bucket) tree(ctx context.Context, s snapshot) *tree {
	key := b.key(s.firstPage().String())
	t := b.trees.get(key)
	if t == nil || b.isPurged(t) {
		if t = b.loadTree(ctx, s); t == nil || b.isPurged(t) {
			return nil
		}
		b.trees.add(key, t)
	}
	if t.byPath == nil {
		return nil
	}
	return t
}

func (b *bucket) isPurged(t *tree) bool {
	return slices.ContainsFunc(t.pages, func(p storedFile) bool {
		return b.purgesSince(p.name, p.info.PurgeIndex) != purge.Alive
	})
}

// loadTree parses the stored pages of a tree, or returns nil. A tree that is too large has only its first pages' infos.
func (b *bucket) loadTree(ctx context.Context, s snapshot) *tree {
	t := new(tree)
	for page := s.firstPage(); page.Query != ""; {
		info := b.stored(ctx, page)
		if info == nil {
			return nil
		}
		t.pages = append(t.pages, storedFile{page.String(), info})
		if t.bytes += pageCost(info); t.bytes > maxTreeBytes {
			return &tree{pages: t.pages[:1], bytes: pageOverhead}
		}
		page.Query = info.Get(hubname.NextField)
	}
	t.byPath = map[string]*entry{}
	for _, page := range t.pages {
		var entries []entry
		if text, err := b.storedText(ctx, page.name, page.info); err != nil || json.Unmarshal(text, &entries) != nil {
			return nil
		}
		for i := range entries {
			t.entries, t.byPath[entries[i].path] = append(t.entries, &entries[i]), &entries[i]
		}
	}
	return t
}

// pageOverhead is added to the size of each page, so that the limits also bound their number.
const pageOverhead = 1 << 10

func pageCost(page *object.Info) int64 { return page.Size + pageOverhead }

// parsedTrees keeps the trees that were used last. Safe for concurrent use.
type parsedTrees struct {
	mu    sync.Mutex
	all   cache.LRU[object.Key, *tree]
	bytes int64
}

func (p *parsedTrees) get(key object.Key) *tree {
	p.mu.Lock()
	defer p.mu.Unlock()
	t, _ := p.all.Get(key)
	return t
}

func (p *parsedTrees) add(key object.Key, t *tree) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.all.Removed = func(_ object.Key, t *tree) { p.bytes -= t.bytes }
	p.all.Remove(key)
	p.all.Add(key, t)
	for p.bytes += t.bytes; p.bytes > maxParsedBytes; {
		p.all.RemoveOldest()
	}
}
