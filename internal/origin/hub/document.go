package hub

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"rookery/internal/object"
	"rookery/internal/object/hubname"
)

// maxDocumentBytes limits the size of a JSON document from the Hub. It is large because the description of a repository
// lists all its files.
const maxDocumentBytes = 16 << 20

// document fetches a JSON document from the Hub's API.
func (c *call) document(ctx context.Context) (*entity, error) {
	text, header, err := c.readJSON(ctx, c.name.Query)
	if err != nil {
		return nil, err
	}
	if c.name.Subject == hubname.Access {
		// For an access check only the response's status matters, so the document is discarded.
		return inMemory([]byte("OK"), "text/plain; charset=utf-8", c.hub.untilRefresh()), nil
	}
	if err := c.checkDocument(text); err != nil {
		return nil, err
	}
	next := object.Field{Name: hubname.NextField}
	if next.Value, err = c.nextPage(header); err != nil {
		return nil, err
	}
	return inMemory(withoutXet(text), "application/json; charset=utf-8", c.hub.lifetimeOf(c.name), next), nil
}

func (c *call) checkDocument(text []byte) error {
	if c.name.Subject == hubname.Refs {
		var refs struct{ Branches []struct{ Name string } }
		if json.Unmarshal(text, &refs) != nil || refs.Branches == nil {
			return broken("no list of branches")
		}
		return nil
	}
	if c.name.Subject != hubname.Info {
		if !json.Valid(text) || !bytes.HasPrefix(bytes.TrimSpace(text), []byte("[")) {
			return broken("no list of entries")
		}
		return nil
	}
	commit, err := c.commitIn(text)
	if commit != "" && commit != c.name.Revision {
		return broken("the description of another commit")
	}
	return err
}

// readJSON sends the call's request to the API, and reads the whole response.
func (c *call) readJSON(ctx context.Context, query string) ([]byte, http.Header, error) {
	method, target, form := http.MethodGet, strings.TrimSuffix(c.route()+"?"+query, "?"), ""
	if c.name.Subject == hubname.PathsInfo {
		method, target, form = http.MethodPost, c.route(), query
	}
	r, err := newRequest(ctx, method, target, form)
	if err != nil {
		return nil, nil, err
	}
	res, err := c.follow(r, nil)
	if err != nil {
		return nil, nil, err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return nil, nil, c.hub.errorOf(res)
	}
	text, err := io.ReadAll(io.LimitReader(res.Body, maxDocumentBytes+1))
	switch {
	case err != nil:
		return nil, nil, fmt.Errorf("read a document of the Hub: %w", err)
	case len(text) > maxDocumentBytes:
		// Return a refusal, which is not retried and does not count as a failure of the Hub.
		return nil, nil, &hubname.Refusal{
			Status: http.StatusUnprocessableEntity, Message: "The Hub's document is larger than the mirror's 16 MiB.",
		}
	}
	return text, res.Header, nil
}

var nextLink = regexp.MustCompile(`<([^>]*)>\s*;\s*rel="?next\b`)

// nextPage returns the query string for the next page of a repository's file listing, or "" if there is no next page.
func (c *call) nextPage(h http.Header) (string, error) {
	found := nextLink.FindStringSubmatch(strings.Join(h.Values("Link"), ", "))
	if found == nil || c.name.Subject != hubname.Tree {
		return "", nil
	}
	next := c.name
	link, err := url.Parse(found[1])
	if err != nil || link.Query().Get("cursor") == "" || next.SetQuery(link.RawQuery) != nil || next == c.name {
		// Fail, because a file listing without its link would look complete.
		return "", broken("an invalid link to the next page")
	}
	return next.Query, nil
}

// xetKey is the name of a JSON field in the Hub's description of a file. The node removes the field, because clients
// could use it to fetch the file directly from the Hub's storage.
const xetKey = "xetHash"

// withoutXet returns a JSON document with all fields named xetKey removed. text must be valid JSON.
func withoutXet(text []byte) []byte {
	if !bytes.Contains(text, []byte(`"`+xetKey+`"`)) {
		return text
	}
	var document any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	_ = decoder.Decode(&document) // the caller has validated the JSON
	removeXet(document)
	text, _ = json.Marshal(document) // decoded JSON can always be encoded
	return text
}

func removeXet(value any) {
	switch value := value.(type) {
	case []any:
		for _, element := range value {
			removeXet(element)
		}
	case map[string]any:
		delete(value, xetKey)
		for _, member := range value {
			removeXet(member)
		}
	}
}
