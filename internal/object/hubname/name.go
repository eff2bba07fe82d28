// Package hubname translates between the routes of the Hugging Face Hub and the names of the objects in a mirror:
//
//	KIND/OWNER/NAME/refs/REVISION                     the commit of a branch or tag
//	KIND/OWNER/NAME/files/COMMIT/PATH                 a file
//	KIND/OWNER/NAME/api/COMMIT/info[?QUERY]           the repository's description
//	KIND/OWNER/NAME/api/COMMIT/tree[/FOLDER][?QUERY]  a page of a folder's entries; the folder is escaped
//	KIND/OWNER/NAME/api/COMMIT/paths-info?QUERY       the entries of some paths
//
// Only the first kind of object can change. Each request has exactly one name, so access rules and the cache agree on
// what it is about. The handler parses routes and the origin parses names, and both parsers refuse everything that
// could lead to another repository.
package hubname

import (
	"net/url"
	"strings"
	"unicode"
	"unicode/utf8"

	"rookery/internal/object"
)

// Subject is what a request or an object is about. Each but Ref is also a word in routes or names.
type Subject string

// The subjects.
const (
	Ref       Subject = "refs"
	File      Subject = "files"
	Info      Subject = "info"
	Tree      Subject = "tree"
	PathsInfo Subject = "paths-info"
)

// DefaultRevision is the branch of requests that name none.
const DefaultRevision = "main"

// Name is a parsed route, or the parsed name of an object.
type Name struct {
	Repo    Repo
	Subject Subject
	// Revision is a branch, a tag or a commit. Except for a Ref, only a Name with a commit is that of an object.
	Revision string
	Path     string // of a File, or the folder of a Tree; "" for the root
	Query    string // the known parameters of a document, sorted and escaped
}

// IsCommit reports whether a revision is the full id of a commit.
func IsCommit(revision string) bool {
	return len(revision) == 40 && !strings.ContainsFunc(revision, func(c rune) bool {
		return (c < '0' || c > '9') && (c < 'a' || c > 'f')
	})
}

// Ref returns the name of the object that has the commit of n's revision.
func (n Name) Ref() Name { return Name{Repo: n.Repo, Subject: Ref, Revision: n.Revision} }

// String returns the name of the object.
func (n Name) String() string {
	switch n.Subject {
	case Ref:
		return n.Repo.Prefix() + "refs/" + n.Revision
	case File:
		return n.Repo.Prefix() + "files/" + n.Revision + "/" + n.Path
	}
	name := n.Repo.Prefix() + "api/" + n.Revision + "/" + string(n.Subject)
	return join(join(name, "/", escape(n.Path)), "?", n.Query)
}

// join appends the separator and the tail, unless that is empty.
func join(head, separator, tail string) string {
	if tail == "" {
		return head
	}
	return head + separator + tail
}

// Parse parses the name of an object. It accepts only what String returns for a valid route.
func Parse(name string) (Name, bool) {
	repo, rest, ok := CutPrefix(name)
	folder, rest, _ := strings.Cut(rest, "/")
	n := Name{Repo: repo, Subject: Subject(folder), Revision: rest}
	if n.Subject != Ref {
		n.Revision, n.Path, _ = strings.Cut(rest, "/")
		ok = ok && IsCommit(n.Revision) && (n.Subject == File || folder == "api" && n.parseDocument(n.Path))
	}
	return n, ok && n.check() == nil && n.String() == name
}

// parseDocument parses the part of a document's name after the commit.
func (n *Name) parseDocument(text string) bool {
	text, query, _ := strings.Cut(text, "?")
	subject, folder, _ := strings.Cut(text, "/")
	n.Subject = Subject(subject)
	var err error
	n.Path, err = url.PathUnescape(folder)
	isKnown := n.Subject == Tree || (n.Subject == Info || n.Subject == PathsInfo) && folder == ""
	return err == nil && isKnown && n.SetQuery(query) == nil
}

// check returns an error for a revision or a path that is no plain relative path.
func (n *Name) check() error {
	switch {
	case !isPath(n.Revision):
		return invalid("revision")
	case (n.Subject == File || n.Path != "") && !isPath(n.Path):
		return invalid("path")
	}
	return nil
}

// isPath reports whether a text has no empty segment, no segment "." or "..", and no control character.
func isPath(text string) bool {
	for segment := range strings.SplitSeq(text, "/") {
		if segment == "" || segment == "." {
			return false
		}
	}
	return !object.HasParent(text) && utf8.ValidString(text) && !strings.ContainsFunc(text, unicode.IsControl)
}

// escape escapes a text as one segment of a path.
func escape(text string) string { return strings.ReplaceAll(url.QueryEscape(text), "+", "%20") }

// EscapePath escapes each segment of a path.
func EscapePath(path string) string { return strings.ReplaceAll(escape(path), "%2F", "/") }
