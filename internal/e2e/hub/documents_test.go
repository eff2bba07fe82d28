package hub

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"rookery/internal/testkit/hubtest"
)

const api = "/hf/api/models/acme/tiny"

func TestSpellingsOfADocumentShareOneObject(t *testing.T) {
	w := start(t, open)
	w.asksHub(2, func() {
		for _, route := range []string{"", "/", "/revision/main", "/revision/COMMIT", "?blobs=False&unknown=1"} {
			got := w.get(api+route).is(200, "Content-Type", "application/json; charset=utf-8")
			if !strings.Contains(got.body, `"sha":"`+w.commit) || !strings.Contains(got.header.Get("Cache-Control"), "no-store") {
				t.Errorf("%s: %s with %v", route, got.body, got.header)
			}
		}
	})
	w.asksHub(1, func() {
		for _, route := range []string{"sub%2Fdeep?recursive=True&expand=False", "sub/deep/?expand=&recursive=1"} {
			if got := w.get(api + "/tree/main/" + route).is(200).paths(); !slices.Equal(got, []string{"sub/deep/ü?#.bin"}) {
				t.Errorf("%s: %q", route, got)
			}
		}
	})
}

func TestPagesOfATreeNameTheMirrorAndOneCommit(t *testing.T) {
	w := start(t, open)
	w.hub.PageSize = 3
	proxy := []string{"X-Forwarded-Host", "mirror.test", "X-Forwarded-Proto", "https"}
	var all []string
	for target := api + "/tree/main?recursive=True"; target != ""; {
		page := w.get(target, proxy...).is(200)
		if all = append(all, page.paths()...); strings.Contains(page.body, "xet") {
			t.Errorf("a page shows Xet: %s", page.body)
		}
		link := page.header.Get("Link")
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
		for _, got := range []*reply{
			w.post(target, form.Encode()),
			w.post(target, `{"paths": ["model.safetensors", "sub/a b+c%20d.txt", "missing"]}`, "Content-Type", "application/json"),
		} {
			if !slices.Equal(got.is(200).paths(), form["paths"][:2]) || strings.Contains(got.body, "xet") {
				t.Errorf("%s", got.body)
			}
		}
	})
	if got := w.post(target, `{"paths": "empty"}`, "Content-Type", "application/json").is(200).paths(); len(got) != 1 {
		t.Errorf("a single path gives %q", got)
	}
	for len(form["paths"]) < 100 {
		form.Add("paths", fmt.Sprint("a/long/name/that/is/missing/", len(form["paths"])))
	}
	if got := w.post(target, form.Encode()).is(200).paths(); !slices.Equal(got, form["paths"][:2]) {
		t.Errorf("100 paths give %q", got)
	}
	w.asksHub(0, func() {
		w.post(target, form.Encode()+"&paths=more").is(400)
		w.post(target, "paths="+strings.Repeat("x", 2000)).is(400)
		w.post(target, "paths="+strings.Repeat("x", 128<<10)).is(413)
		for _, body := range []string{"", "paths=%zz", "paths=../other", "paths=a&expand=perhaps"} {
			w.post(target, body).is(400)
		}
	})
	w.answer(isForHub, 200, `["`+strings.Repeat("x", mib)+`"]`)
	w.post(target, "paths=large").is(400)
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
			w.get(target).is(502)
		}
	}
	w.hub.Intercept(nil)
	w.get(api + "/tree/main").is(200)
	w.get(api).is(200)
	w.answer(isForHub, 200, "[]", "Link", `<http://hub.test/next?page=2>; rel="next"`)
	w.get(api + "/tree/COMMIT/sub").is(502)
}

func TestTheLimitOfDocuments(t *testing.T) {
	w := start(t, open)
	document := `["` + strings.Repeat("x", 16*mib-4) + `"]`
	w.answer(isForHub, 200, document)
	if got := w.get(api + "/tree/COMMIT").is(200).body; got != document {
		t.Errorf("%d other bytes", len(got))
	}
	w.answer(isForHub, 200, document+" ")
	w.get(api+"/tree/COMMIT/sub").is(422, "X-Error-Message", "The Hub's document is larger than the mirror's 16 MiB.")
}
