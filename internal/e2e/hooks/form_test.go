package hooks

import (
	"fmt"
	"html"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// visiblePages returns all that a client sees of each page of a list.
func (w *world) visiblePages(k *listKind, query string) (pages []string) {
	w.T.Helper()
	for from := ""; len(pages) < 100; {
		r := w.do(request{method: "GET", target: "/acme?" + k.query + "&" + query + from, accessKey: "ANN"}).StatusIs(200)
		pages = append(pages, fmt.Sprintln(r.Field("X-Cache"), r.Field("Content-Length"), r.Field("ETag"), r.Text()))
		if !strings.Contains(r.Text(), "<IsTruncated>true") || !strings.Contains(r.Text(), "<"+k.next+">") {
			return pages
		}
		from = "&" + k.marker + "=" + url.QueryEscape(elementText(r.Text(), k.next))
		if k.nextID != "" {
			from += "&" + k.idMarker + "=" + elementText(r.Text(), k.nextID)
		}
	}
	w.T.Fatalf("%s&%s does not end", k.query, query)
	return nil
}

func elementText(document, name string) string {
	if found := regexp.MustCompile("<" + name + ">([^<]*)").FindStringSubmatch(document); found != nil {
		return html.UnescapeString(found[1])
	}
	return ""
}

func TestPagesAreTheSameWithAndWithoutHiddenNames(t *testing.T) {
	for name, c := range map[string]struct {
		settings  string
		likeMinIO bool
	}{"plain": {ownKeys, false}, "cached": {ownKeys + ", cache: {lists: 5m}", false}, "tokens with a state": {ownKeys, true}} {
		t.Run(name, func(t *testing.T) {
			with, one := startHiding(t, c.settings, "", slices.Concat(shownNames, hiddenNames))
			without, other := startHiding(t, c.settings, "", shownNames)
			one.likeMinIO.Store(c.likeMinIO)
			other.likeMinIO.Store(c.likeMinIO)
			for _, k := range listKinds {
				for _, query := range []string{"prefix=", "delimiter=.", "delimiter=-", "prefix=docs/&delimiter=/", "prefix=n"} {
					for _, most := range []int{0, 1, 2, 3, 16, 1000} {
						query := fmt.Sprintf("%s&%s=%d", query, k.most, most)
						if got, want := with.visiblePages(&k, query), without.visiblePages(&k, query); !slices.Equal(got, want) {
							t.Errorf("%s&%s:\n got %s\nwant %s", k.query, query, got, want)
						}
					}
				}
			}
		})
	}
}
