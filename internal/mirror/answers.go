package mirror

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"rookery/internal/object"
	"rookery/internal/object/hubname"
	"rookery/internal/purge"
)

// This file makes objects of a commit from others that are cached. Each function returns nil if the Hub must be asked.

// fromTree makes an object from the tree of its commit, unless the object was purged after the tree was fetched.
func (f *files) fromTree(ctx context.Context, n hubname.Name) *local {
	s := snapshot{n.Repo, n.Revision}
	if n.Subject == hubname.Info || n == s.firstPage() || n.Parameters().Has("cursor") {
		return nil
	}
	t := f.tree(ctx, s)
	switch {
	case t == nil || f.purgesSince(n.String(), t.pages[0].info.PurgeIndex) != purge.Alive:
		return nil
	case n.Subject == hubname.Tree:
		return t.folder(n)
	case n.Subject == hubname.PathsInfo:
		return t.pathsInfo(n)
	case t.etagOf(n.Path) == "":
		return missing()
	}
	if home := f.otherHome(ctx, n, t.etagOf(n.Path)); f.isWhole(ctx, home) {
		return f.copyOf(ctx, home)
	}
	return nil
}

func missing() *local {
	r := &hubname.Refusal{Status: http.StatusNotFound, Code: hubname.EntryNotFound, Message: "Entry not found"}
	return refusal(r, hubname.AtCommit)
}

// copyOf returns an object with the info and the stored bytes of a file.
func (f *files) copyOf(ctx context.Context, file *storedFile) *local {
	info := *file.info
	info.Validated, info.Partial = time.Now(), false
	return &local{&info, func(from, to int64) io.ReadCloser {
		return f.Inventory.Open(ctx, f.key(file.name), file.info, from, to)
	}}
}

// folder lists a folder on one page. Only the Hub has expanded entries.
func (t *tree) folder(n hubname.Name) *local {
	asked := n.Parameters()
	entries := t.below(n.Path, asked.Has("recursive"))
	switch limit, err := strconv.Atoi(asked.Get("limit")); {
	case len(entries) == 0 && n.Path != "":
		return missing()
	case asked.Has("expand"), err == nil && limit < len(entries):
		return nil
	}
	return listOf(entries)
}

func (t *tree) pathsInfo(n hubname.Name) *local {
	asked := n.Parameters()
	var entries []*entry
	for _, path := range asked["paths"] {
		if path = strings.Trim(path, "/"); path == "" {
			return nil
		}
		if e := t.byPath[path]; e != nil && !slices.Contains(entries, e) {
			entries = append(entries, e)
		}
	}
	if asked.Has("expand") && len(entries) > 0 {
		return nil
	}
	return listOf(entries)
}

func listOf(entries []*entry) *local {
	text := []byte("[")
	for i, e := range entries {
		if i > 0 {
			text = append(text, ',')
		}
		text = append(text, e.text...)
	}
	return inMemory(append(text, ']'), jsonType, hubname.AtCommit)
}

// optionalProperties are in a plain description unless the repository has no value for them.
var optionalProperties = []string{"pipeline_tag", "library_name", "cardData", "config", "safetensors", "gguf", "sdk"}

// fromDescription makes a description with chosen properties from the plain one, if that has them all. It is for a
// failing Hub, so the plain one may be stale.
func (b *bucket) fromDescription(ctx context.Context, n hubname.Name) *local {
	asked, plain := n.Parameters(), snapshot{n.Repo, n.Revision}.description("")
	if n.Subject != hubname.Info || len(asked) != 1 || !asked.Has("expand") || !b.isLeased() {
		return nil
	}
	info := b.stored(ctx, plain)
	if info == nil || b.purgesSince(n.String(), info.PurgeIndex) != purge.Alive {
		return nil
	}
	var properties map[string]json.RawMessage
	text, err := b.storedText(ctx, plain.String(), info)
	isUnknown := func(name string) bool { return properties[name] == nil && !slices.Contains(optionalProperties, name) }
	if err != nil || json.Unmarshal(text, &properties) != nil || slices.ContainsFunc(asked["expand"], isUnknown) {
		return nil
	}
	return inMemory(text, jsonType, hubname.CacheControl(b.Refresh, 0))
}

// fromRename redirects an object of a repository that is known to have moved. The Hub would serve some files under the
// former name, and the cache would then have them twice.
func (b *bucket) fromRename(ctx context.Context, n hubname.Name, p *object.Priority) *local {
	main := defaultBranch(n.Repo).String()
	if movedTo(b.Info(ctx, b.key(main))) == "" {
		return nil
	}
	res, err := b.readInfo(ctx, main, nil, p) // the name may have a new owner by now
	if err != nil || movedTo(&res.Info) == "" {
		return nil
	}
	return refusal(hubname.RefusalOf(&res.Info), hubname.CacheControl(b.Refresh, hubname.WhileFailing))
}

func defaultBranch(repo hubname.Repo) hubname.Name {
	return hubname.Name{Repo: repo, Subject: hubname.Ref, Revision: hubname.DefaultRevision}
}

// movedTo returns the present id of a repository, if an info stands for a redirect; otherwise "".
func movedTo(info *object.Info) string {
	if r := hubname.RefusalOf(info); r != nil {
		return r.MovedTo
	}
	return ""
}
