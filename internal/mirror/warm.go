package mirror

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"rookery/internal/object"
	"rookery/internal/object/hubname"
)

// Warmer reads and lists a mirror's objects for prewarming. It sends nothing to the Hub itself.
type Warmer struct{ Reader *Reader }

// Open is Reader.Open, but returns an *object.OriginError for an object that stands for a refusal.
func (w Warmer) Open(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	found, err := w.Reader.Open(ctx, w.Reader.files.Cache, req)
	if err != nil {
		return nil, err
	}
	if refusal := hubname.RefusalOf(&found.Info); refusal != nil { // it has no body
		return nil, refused{refusal}
	}
	return found, nil
}

// IsElsewhere reports whether a file's extent is stored at its home, under another name.
func (w Warmer) IsElsewhere(key object.Key, extent int64) bool {
	f := w.Reader.files
	n, ok := nameOf(key)
	if !ok || n.Subject != hubname.File {
		return false
	}
	c, err := w.Reader.choose(f.jobs.ctx, n, nil)
	from := extent * object.ExtentBytes
	return err == nil && c.home != key.Name &&
		f.Has(f.jobs.ctx, f.key(c.home), c.info, from, object.ExtentEnd(from, c.info.Size))
}

// Home returns the name under which an object's bytes are stored.
func (w Warmer) Home(ctx context.Context, key object.Key) string {
	if n, ok := nameOf(key); ok && n.Subject == hubname.File {
		if c, err := w.Reader.choose(ctx, n, nil); err == nil {
			return c.home
		}
	}
	return key.Name
}

// refused is a refusal that is also a permanent *object.OriginError.
type refused struct{ *hubname.Refusal }

func (r refused) Unwrap() []error {
	return []error{r.Refusal, &object.OriginError{Status: r.Status, Code: r.Code, Message: r.Error()}}
}

// List returns a page of the objects that a download of a repository needs, and the token for the next page; "" after
// the last. All pages are of one commit. The prefix is that of a repository, and may go on with refs/REVISION, or with
// files/COMMIT/ and the beginning of paths. wants selects the files by their paths.
func (w Warmer) List(
	ctx context.Context, prefix, token string, wants func(string) bool,
) ([]object.Listed, string, error) {
	page, begin, ok := parsePrefix(prefix)
	if !ok {
		return nil, "", &object.OriginError{
			Status: http.StatusBadRequest, Code: "InvalidArgument",
			Message: "a mirror is warmed one repository at a time: give a prefix such as models/OWNER/NAME/",
		}
	}
	l := &listing{warmer: w, wants: func(path string) bool { return strings.HasPrefix(path, begin) && wants(path) }}
	var err error
	if token == "" {
		page, err = l.begin(ctx, page)
	} else {
		page, _ = hubname.Parse(token) // it is from an earlier call
	}
	if err != nil {
		return nil, "", err
	}
	if page.Query, err = l.addPage(ctx, page); err != nil || page.Query == "" {
		return l.objects, "", err
	}
	return l.objects, page.String(), nil
}

// parsePrefix returns the first page of the repository's tree, and the beginning of the wanted paths.
func parsePrefix(prefix string) (page hubname.Name, begin string, ok bool) {
	repo, rest, ok := hubname.CutPrefix(prefix)
	page = hubname.Name{Repo: repo, Subject: hubname.Tree, Revision: hubname.DefaultRevision, Query: "recursive=true"}
	switch folder, rest, _ := strings.Cut(rest, "/"); hubname.Subject(folder) {
	case "":
	case hubname.Ref:
		page.Revision = rest
	case hubname.File:
		page.Revision, begin, _ = strings.Cut(rest, "/")
	default:
		ok = false
	}
	return page, begin, ok
}

// listing is one page of List.
type listing struct {
	warmer  Warmer
	wants   func(path string) bool
	objects []object.Listed
}

// begin returns the first page at its commit. If the repository has moved, that is a page of the present one.
func (l *listing) begin(ctx context.Context, page hubname.Name) (hubname.Name, error) {
	f := l.warmer.Reader.files
	commit, err := l.addRevision(ctx, page)
	if refusal, ok := errors.AsType[*hubname.Refusal](err); ok && refusal.MovedTo != "" {
		if _, err := f.read(ctx, defaultBranch(page.Repo).String(), nil, nil); err != nil { // for fromRename
			return page, err
		}
		page.Repo.ID = refusal.MovedTo
		commit, err = l.addRevision(ctx, page)
	}
	if page.Revision = commit; err != nil {
		return page, err
	}
	for _, n := range ofRepository(page.Repo) { // another mirror may lack these routes, so only a 429 is an error
		refused, ok := errors.AsType[*object.OriginError](f.prefetch(ctx, n))
		if ok && refused.Status == http.StatusTooManyRequests {
			return page, refused
		}
	}
	return page, nil
}

// addRevision adds the objects with which a download begins, and returns the commit.
func (l *listing) addRevision(ctx context.Context, page hubname.Name) (commit string, err error) {
	if commit = page.Revision; !hubname.IsCommit(commit) {
		text, _, err := l.add(ctx, page.Ref())
		if err != nil {
			return "", err
		}
		commit = string(text)
	}
	_, _, err = l.add(ctx, hubname.Name{Repo: page.Repo, Subject: hubname.Info, Revision: commit})
	return commit, err
}

// addPage adds a page of the tree and its files, and returns the query of the next page.
func (l *listing) addPage(ctx context.Context, page hubname.Name) (next string, err error) {
	text, info, err := l.add(ctx, page)
	if err != nil {
		return "", err
	}
	var entries []entry
	if err := json.Unmarshal(text, &entries); err != nil {
		return "", fmt.Errorf("%w: %s: %w", object.ErrBroken, page, err)
	}
	for _, e := range entries {
		if e.isFile && l.wants(e.path) {
			file := snapshot{page.Repo, page.Revision}.file(e.path)
			l.objects = append(l.objects, object.Listed{Name: file.String(), Size: e.size})
		}
	}
	return info.Get(hubname.NextField), nil
}

// add reads a small object, and adds it.
func (l *listing) add(ctx context.Context, name hubname.Name) ([]byte, *object.Info, error) {
	found, err := l.warmer.Open(ctx, &object.ReadRequest{Key: l.warmer.Reader.files.key(name.String())})
	if err != nil {
		return nil, nil, err
	}
	text := make([]byte, found.Length)
	if found.Body != nil {
		defer found.Body.Close()
		if _, err := io.ReadFull(found.Body, text); err != nil {
			return nil, nil, fmt.Errorf("read %s: %w", name, err)
		}
	}
	l.objects = append(l.objects, object.Listed{Name: name.String(), Size: found.Length})
	return text, &found.Info, nil
}
