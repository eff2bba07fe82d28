package graphql

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/imagetest"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

const imageFields = "{width height format frames thumbhash}"

func TestImageAgreesWithInfo(t *testing.T) {
	w := start(t, strings.Replace(open, "auth: {enabled: false}", "", 1)+`
    auth: {enabled: true, public: true, jwt: {algorithm: HS256, secret: SECRET}}
    hooks: {request: [{match: denied, deny: true}]}
    images:
      enabled: true
      presets: {thumb: {w: 16}}
      watermarks:
        - match: marked
          marks: [{type: text, text: "##", position: center, opacity: 1, scale: 1}]
          original_claims: [{claim: sub, operator: equals, value: ann}]`)
	for _, key := range []string{"a", "marked", "denied"} {
		w.put(key, string(imagetest.PNG(imagetest.Solid(64, 48, imagetest.Blue))), s3test.Meta{})
	}
	seen := map[string]bool{}
	for _, key := range []string{"a", "marked"} {
		for _, client := range []web.Option{anonymous, token("ann")} {
			for argument, parameter := range map[string]string{"": "", `(preset:"thumb")`: "&preset=thumb"} {
				want := strings.TrimSpace(w.Do(http.MethodGet, "/photos/"+key+"?info"+parameter, client).RequireStatus(200).
					RequireInBody("thumbhash").Text())
				w.query(fmt.Sprintf(`{object(key:%q){image%s%s}}`, key, argument, imageFields), client).RequireStatus(200).
					RequireInBody(want, `"cost":2`)
				seen[want] = true
			}
		}
	}
	if len(seen) != 4 {
		t.Errorf("two sizes with and without a mark have the infos %v", seen)
	}

	w.put("fake.json", `{"width":1}`, s3test.Meta{Header: http.Header{"Content-Type": {"application/json"}}})
	r := w.query(`{objects{nodes{key image{width} again:image{height}}}}`).RequireStatus(200).
		RequireInBody(`{"key":"fake.json","image":null`, `"cost":17`)
	var response struct{ Errors []any }
	if testkit.Must(t, json.Unmarshal(r.Body, &response)); len(response.Errors) != 2 || statusOf(r, "image") != http.StatusForbidden {
		t.Errorf("want errors only for the denied key: %s", r.Text())
	}
	w.query(`{object(key:"a"){image(preset:"other"){width}}}`).RequireStatus(200).RequireInBody("InvalidArgument")
}

func TestImageNeedsImages(t *testing.T) {
	w := start(t, open)
	w.putPicture("a")
	w.query(`{object(key:"a"){image{width}}}`).RequireStatus(200).RequireInBody("images.enabled", `"cost":1`)
}
