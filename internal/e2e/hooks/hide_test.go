package hooks

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

// Every hidden name has "HID" in it, and no other name has.
var (
	shownNames  = []string{"/open", "a", "b c+d&é\t.txt", "docs/1", "docs/2.txt", "m-1", "m.txt", "sHIt", "t/1", "t/2", "u"}
	hiddenNames = []string{
		"0HID.bak", "c +&HID", "docs/zHID.bak", "m-HID.bak", "nHID-1.bak", "sHID/", "sHID/1", "sHID/2", "sHID/x/3", "/sHID/4",
		"tHID/1", "zHID.bak",
	}
)

const (
	ownKeys = `passthrough: all, auth: {enabled: true, sigv4: {keys: [{access_key: ANN, secret_key: "${A_SECRET}"}]}}`
	byS3    = `auth: {enabled: true, s3: {enabled: true, hosts: 127.0.0.1}}`
)

// startHiding starts a node whose bucket has the names below a prefix.
func startHiding(t *testing.T, settings, prefix string, names []string) (*world, *listStore) {
	keys := make([]string, len(names))
	for i, name := range names {
		keys[i] = prefix + name
	}
	s, view := startListStore(t, keys), ""
	if prefix != "" {
		settings, view = strings.Replace(settings, "passthrough: all", "passthrough: list", 1), "prefix: "+prefix+","
	}
	return start(t, fmt.Sprintf(`
buckets:
  - {name: acme, anonymous_versions: true, %s, transforms: {redact: {url: "http://redact:8000/"}},
     s3: {bucket: acme, %s region: eu-1, endpoint: %q, access_key: NODE, secret_key: "${A_SECRET}"},
     hooks: {request: [
       {match: "sHID/*", deny: true, hide: true}, {match: "*.bak", deny: true, hide: true},
       {match: "c +&HID", deny: true, hide: true}, {match: "tHID/*", transform: redact, hide: true}]}}`,
		testkit.Stated(settings), view, s.url)), s
}

// listPage has the children of a list's root.
type listPage struct {
	Children []struct {
		XMLName         xml.Name
		Text            string `xml:",chardata"`
		Key, Id, Prefix string
	} `xml:",any"`
}

// listAll pages through a list as clients do. It returns the entries in the order of their names, and each page's size.
func (w *world) listAll(k *listKind, query string) (all []listed, sizes []int) {
	w.T.Helper()
	decode := func(text string) string {
		if strings.Contains(query, "encoding-type=url") && !strings.HasPrefix(text, "token:") {
			text, _ = url.QueryUnescape(text)
		}
		return text
	}
	for from := ""; len(sizes) < 100; {
		r := w.do(request{method: "GET", target: "/acme?" + k.query + "&" + query + from, accessKey: "ANN"}).StatusIs(200)
		var page listPage
		if err := xml.Unmarshal(r.Body, &page); err != nil || strings.Contains(r.Text(), "HID") {
			w.T.Fatalf("%s: %v in %.2000s", r.Asked(), err, r.Text())
		}
		fields, before := map[string]string{}, len(all)
		for _, c := range page.Children {
			if fields[c.XMLName.Local] = c.Text; c.Key+c.Prefix != "" {
				all = append(all, listed{decode(c.Key + c.Prefix), c.Id, c.Prefix != ""})
			}
		}
		if sizes = append(sizes, len(all)-before); fields["KeyCount"] != fmt.Sprint(len(all)-before) {
			w.T.Errorf("%s: wrong count in %s", r.Asked(), r.Text())
		}
		if fields["IsTruncated"] != "true" {
			slices.SortStableFunc(all, func(a, b listed) int { return cmp.Compare(a.name, b.name) })
			return all, sizes
		}
		if from = "&" + k.marker + "=" + url.QueryEscape(decode(fields[k.next])); fields[k.nextID] != "" {
			from += "&" + k.idMarker + "=" + fields[k.nextID]
		}
	}
	w.T.Fatalf("%s&%s does not end", k.query, query)
	return nil, nil
}

func TestPagingReachesEveryNameButTheHiddenOnes(t *testing.T) {
	for name, c := range map[string]struct{ settings, prefix string }{
		"own keys": {ownKeys, ""}, "cached": {ownKeys + ", cache: {lists: 5m}", ""}, "prefix": {ownKeys, "team/"}, "auth.s3": {byS3, ""},
	} {
		t.Run(name, func(t *testing.T) {
			w, _ := startHiding(t, c.settings, c.prefix, slices.Concat(shownNames, hiddenNames))
			for _, k := range listKinds {
				for _, q := range []struct{ prefix, delimiter, more string }{
					{"", "", ""},
					{"", "", "&encoding-type=url"},
					{"", "/", "&encoding-type=url"},
					{"", "/", ""},
					{"", ".", ""},
					{"", "-", ""},
					{"s", "D", ""},
					{"docs/", "/", ""},
					{"tHID/", "", ""},
					{"z", "", ""},
				} {
					for _, most := range []int{1, 3, 1000} {
						query := fmt.Sprintf("prefix=%s&delimiter=%s&%s=%d%s", q.prefix, q.delimiter, k.most, most, q.more)
						got, sizes := w.listAll(&k, query)
						if want := k.entries(shownNames, q.prefix, q.delimiter); !slices.Equal(got, want) {
							t.Errorf("%s&%s:\n got %v\nwant %v", k.query, query, got, want)
						}
						isShort := func(size int) bool { return size < most }
						mustFill := c.settings != byS3 && q.delimiter == ""
						if slices.Max(sizes) > most || mustFill && slices.ContainsFunc(sizes[:len(sizes)-1], isShort) {
							t.Errorf("%s&%s: pages of %v", k.query, query, sizes)
						}
					}
				}
			}
		})
	}
}

func TestALargeHiddenFolderCostsFewRequests(t *testing.T) {
	names := []string{"a", "sHIt"}
	for i := range 10_000 {
		names = append(names, fmt.Sprintf("sHID/%05d", i))
	}
	w, s := startHiding(t, ownKeys, "", names)
	for _, k := range listKinds {
		before := s.requests.Load()
		got, _ := w.listAll(&k, "")
		if used := s.requests.Load() - before; !slices.Equal(got, k.entries(names[:2], "", "")) || used > 2 {
			t.Errorf("%s: %v with %d requests", k.query, got, used)
		}
	}
}

func TestListsThatCannotBeFilteredAreRefused(t *testing.T) {
	names := slices.Clone(hiddenNames)
	for i := range 300 {
		names = append(names, fmt.Sprintf("many/%03d-HID.bak", i))
	}
	for _, settings := range []string{ownKeys, byS3} {
		w, _ := startHiding(t, settings, "", names)
		for _, query := range []string{"abac", "acl&versions", "versions&uploads", "prefix=a&prefix=s", "prefix=many/&delimiter=-"} {
			r := w.do(request{method: "GET", target: "/acme?" + query, accessKey: "ANN"})
			if r.Status < 400 || strings.Contains(r.Text(), "HID") {
				t.Errorf("%s: %d with %.300s", r.Asked(), r.Status, r.Text())
			}
		}
	}
}

func TestAHookThatHidesHoldsWhereverItStands(t *testing.T) {
	w := start(t, hooked("1", ""))
	for _, name := range []string{"private/a", "private/index.html", "open/a", "page"} {
		w.put("acme/"+name, "text/plain", name+" 1")
	}
	for _, effect := range []string{"deny: true", "transform: redact"} {
		hiding := `{match: "private/*", hide: true, ` + effect + "}"
		for _, c := range []struct{ neighbour, path, object string }{
			{`{if_missing: "'page'"}`, "private/a", "private/a"},
			{`{rewrite: key}`, "private/a", "private/a"},
			{`{match: "private/*", rewrite: "'open/a'"}`, "private/a", "private/a"},
			{`{match: "private/*", redirect: "'/b/open/a'"}`, "private/a", "private/a"},
			{`{transform: other, hide: false}`, "private/a", "private/a"},
			{`{match: "v1/*", rewrite: "key.substring(3)"}`, "v1/private/a", "private/a"},
			{`{match: "v1/*", rewrite: "key.substring(3)"}`, "v1/private/", "private/index.html"},
			{`{match: "v1/*", if_missing: "key.substring(3)"}`, "v1/private/a", "private/a"},
			{`{match: "v1/*", rewrite: "key.substring(3)"}`, "v1//private/a", ""},
			{`{rewrite: "'open/a'"}`, "/private/a", ""},
		} {
			for _, order := range []string{hiding + "," + c.neighbour, c.neighbour + "," + hiding} {
				text := strings.Replace(hooked("1", "request: ["+order+"]"), "transforms: {",
					"index_document: index.html\n    transforms: {other: {url: 'http://127.0.0.1:1/'}, ", 1)
				w.reload(text)
				switch r := w.get("/b/" + c.path); {
				case effect == "deny: true":
					r.StatusIs(403)
				case c.object == "": // the test's S3 does not take names for paths
					r.StatusIs(404)
				default:
					r.StatusIs(200).BodyIs(c.object + " #")
				}
			}
		}
	}
}

const longLivedAssets = `buckets:
  - name: site
    s3: {bucket: acme-site, region: eu-central-1}
    cache: {ttl: 1h}
    hooks:
      response:
        - match: "assets/*"
          when: "status < 400"
          set: {Cache-Control: "public, max-age=31536000, immutable"}
    auth: {enabled: false}
`

func TestLifetimesLeaveErrorsAlone(t *testing.T) {
	w := start(t, longLivedAssets)
	w.put("acme-site/assets/a.js", "text/javascript", "script")
	const year = "public, max-age=31536000, immutable"
	w.get("/site/assets/a.js").StatusIs(200).BodyIs("script").HeaderIs("Cache-Control", year)
	w.get("/site/assets/a.js", "If-None-Match", "*").StatusIs(304).HeaderIs("Cache-Control", year)
	if r := w.get("/site/assets/later.js").StatusIs(404); strings.Contains(r.Field("Cache-Control"), "max-age") {
		t.Errorf("a 404 has Cache-Control: %s", r.Field("Cache-Control"))
	}
}
