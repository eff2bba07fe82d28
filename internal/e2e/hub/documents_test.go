package hub

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"rookery/internal/testkit/hubtest"
	"rookery/internal/testkit/web"
)

const api = "/hf/api/models/acme/tiny"

func TestSpellingsOfADocumentShareOneObject(t *testing.T) {
	w := start(t, open)
	w.asksHub(2, func() {
		for _, route := range []string{"", "/", "/revision/main", "/revision/COMMIT", "?blobs=False&unknown=1"} {
			got := w.Get(api+route).RequireStatus(200).FirstHeaderIs("Content-Type", "application/json; charset=utf-8")
			if !strings.Contains(got.Text(), `"sha":"`+w.commit) || !strings.Contains(got.Header.Get("Cache-Control"), "no-store") {
				t.Errorf("%s: %s with %v", route, got.Text(), got.Header)
			}
		}
	})
	w.asksHub(1, func() {
		for _, route := range []string{"sub%2Fdeep?recursive=True&expand=False", "sub/deep/?expand=&recursive=1"} {
			if got := pathsIn(w.Get(api + "/tree/main/" + route).RequireStatus(200)); !slices.Equal(got, []string{"sub/deep/ü?#.bin"}) {
				t.Errorf("%s: %q", route, got)
			}
		}
	})
}

func TestPagesOfATreeNameTheMirrorAndOneCommit(t *testing.T) {
	w := start(t, open)
	w.hub.PageSize = 3
	proxy := web.Header("X-Forwarded-Host", "mirror.test", "X-Forwarded-Proto", "https")
	var all []string
	for target := api + "/tree/main?recursive=True"; target != ""; {
		page := w.Get(target, proxy).RequireStatus(200)
		if all = append(all, pathsIn(page)...); strings.Contains(page.Text(), "xet") {
			t.Errorf("a page shows Xet: %s", page.Text())
		}
		link := page.Header.Get("Link")
		if link != "" && !strings.HasPrefix(link, "<https://mirror.test"+api+"/tree/"+w.commit+"?") {
			t.Fatalf("the link is %s", link)
		}
		target = strings.TrimSuffix(strings.TrimPrefix(link, "<https://mirror.test"), `>; rel="next"`)
		w.hub.Commit("models/acme/tiny", "main", hubtest.Files{"other": {}})
	}
	want := []string{"config.json", "empty", "model.safetensors", "page.html", "sub", "sub/a b+c%20d.txt", "sub/deep", "sub/deep/ü?#.bin"}
	if !slices.Equal(all, want) {
		t.Errorf("the pages have %q", all)
	}
}

func TestPathsInfo(t *testing.T) {
	w := start(t, open)
	const target = api + "/paths-info/main"
	form := url.Values{"paths": {"model.safetensors", "sub/a b+c%20d.txt", "missing"}, "expand": {"False"}}
	w.asksHub(2, func() {
		for _, got := range []web.Response{
			w.post(target, form.Encode()),
			w.post(target, `{"paths": ["model.safetensors", "sub/a b+c%20d.txt", "missing"]}`, web.Header("Content-Type", "application/json")),
		} {
			if !slices.Equal(pathsIn(got.RequireStatus(200)), form["paths"][:2]) || strings.Contains(got.Text(), "xet") {
				t.Errorf("%s", got.Text())
			}
		}
	})
	if got := pathsIn(w.post(target, `{"paths": "empty"}`, web.Header("Content-Type", "application/json")).RequireStatus(200)); len(got) != 1 {
		t.Errorf("a single path gives %q", got)
	}
	for len(form["paths"]) < 100 {
		form.Add("paths", fmt.Sprint("a/long/name/that/is/missing/", len(form["paths"])))
	}
	if got := pathsIn(w.post(target, form.Encode()).RequireStatus(200)); !slices.Equal(got, form["paths"][:2]) {
		t.Errorf("100 paths give %q", got)
	}
	w.asksHub(0, func() {
		w.post(target, form.Encode()+"&paths=more").RequireStatus(400)
		w.post(target, "paths="+strings.Repeat("x", 2000)).RequireStatus(400)
		w.post(target, "paths="+strings.Repeat("x", 128<<10)).RequireStatus(413)
		for _, body := range []string{"", "paths=%zz", "paths=../other", "paths=a&expand=perhaps"} {
			w.post(target, body).RequireStatus(400)
		}
	})
	w.answer(isForHub, 200, `["`+strings.Repeat("x", mib)+`"]`)
	w.post(target, "paths=large").RequireStatus(400)
}

func TestInvalidDocumentsAreNotStored(t *testing.T) {
	w := start(t, `{name: hf, huggingface: {endpoint: HUB, retry: {max_attempts: 1}, circuit_breaker: {failure_threshold: 100}}}`)
	for target, bodies := range map[string][]string{
		api + "/tree/COMMIT":     {"<html>", `[{"path": "a"}`, `{}`, ""},
		api + "/revision/COMMIT": {"<html>", `[]`, `{"sha": "` + strings.Repeat("a", 40) + `"}`},
		api + "/revision/main":   {`{}`, `{"sha": "../../other"}`},
	} {
		for _, body := range bodies {
			w.answer(isForHub, 200, body)
			w.Get(target).RequireStatus(502)
		}
	}
	w.hub.Intercept(nil)
	w.Get(api + "/tree/main").RequireStatus(200)
	w.Get(api).RequireStatus(200)
	w.answer(isForHub, 200, "[]", "Link", `<http://hub.test/next?page=2>; rel="next"`)
	w.Get(api + "/tree/COMMIT/sub").RequireStatus(502)
}

func TestTheLimitOfDocuments(t *testing.T) {
	w := start(t, open)
	document := `["` + strings.Repeat("x", 16*mib-4) + `"]`
	w.answer(isForHub, 200, document)
	if got := w.Get(api + "/tree/COMMIT").RequireStatus(200).Text(); got != document {
		t.Errorf("%d other bytes", len(got))
	}
	w.answer(isForHub, 200, document+" ")
	w.Get(api+"/tree/COMMIT/sub").RequireStatus(422).FirstHeaderIs("X-Error-Message", "The Hub's document is larger than the mirror's 16 MiB.")
}
