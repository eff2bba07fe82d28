package hub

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

// Reader reads a mirror's objects through the cache.
type Reader interface {
	Open(ctx context.Context, req *object.ReadRequest) (*object.Result, error)
}

// Warmer reads and lists a mirror's objects for prewarming. It sends nothing to the Hub itself.
type Warmer struct{ Cache Reader }

// Open is Reader.Open, but returns an *object.OriginError for an object that stands for a refusal.
func (w Warmer) Open(ctx context.Context, req *object.ReadRequest) (*object.Result, error) {
	found, err := w.Cache.Open(ctx, req)
	if err != nil {
		return nil, err
	}
	if refusal := hubname.RefusalOf(&found.Info); refusal != nil { // it has no body
		return nil, refused{refusal}
	}
	return found, nil
}

// refused is a refusal that is also a permanent *object.OriginError.
type refused struct{ *hubname.Refusal }

func (r refused) Unwrap() []error {
	return []error{r.Refusal, &object.OriginError{Status: r.Status, Code: r.Code, Message: r.Error()}}
}

// List returns a page of the objects that a download of a repository needs, and the token for the next page; "" after
// the last. All pages are of one commit. The prefix is that of a repository, and may go on with refs/REVISION, or with
// files/COMMIT/ and the beginning of paths.
func (w Warmer) List(ctx context.Context, bucket, prefix, token string) ([]object.Listed, string, error) {
	page, begin, ok := parsePrefix(prefix)
	if !ok {
		return nil, "", &object.OriginError{
			Status: http.StatusBadRequest, Code: "InvalidArgument",
			Message: "a mirror is warmed one repository at a time: give a prefix such as models/OWNER/NAME/",
		}
	}
	l := &listing{warmer: w, bucket: bucket}
	var err error
	if token == "" {
		page, err = l.begin(ctx, page)
	} else {
		page, _ = hubname.Parse(token) // it is from an earlier call
	}
	if err != nil {
		return nil, "", err
	}
	if page.Query, err = l.addPage(ctx, page, begin); err != nil || page.Query == "" {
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
	bucket  string
	objects []object.Listed
}

// begin returns the first page at its commit. If the repository has moved, that is a page of the present one.
func (l *listing) begin(ctx context.Context, page hubname.Name) (hubname.Name, error) {
	commit, err := l.addRevision(ctx, page)
	if refusal, ok := errors.AsType[*hubname.Refusal](err); ok && refusal.MovedTo != "" {
		page.Repo.ID = refusal.MovedTo
		commit, err = l.addRevision(ctx, page)
	}
	page.Revision = commit
	return page, err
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
func (l *listing) addPage(ctx context.Context, page hubname.Name, begin string) (next string, err error) {
	text, info, err := l.add(ctx, page)
	if err != nil {
		return "", err
	}
	var entries []struct {
		Type, Path string
		Size       int64
	}
	if err := json.Unmarshal(text, &entries); err != nil {
		return "", fmt.Errorf("%w: %s: %w", object.ErrBroken, page, err)
	}
	for _, e := range entries {
		if e.Type == "file" && strings.HasPrefix(e.Path, begin) {
			file := hubname.Name{Repo: page.Repo, Subject: hubname.File, Revision: page.Revision, Path: e.Path}
			l.objects = append(l.objects, object.Listed{Name: file.String(), Size: max(e.Size, 0)})
		}
	}
	return info.Get(hubname.NextField), nil
}

// add reads a small object, and adds it.
func (l *listing) add(ctx context.Context, name hubname.Name) ([]byte, *object.Info, error) {
	found, err := l.warmer.Open(ctx, &object.ReadRequest{Key: object.Key{Bucket: l.bucket, Name: name.String()}})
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
