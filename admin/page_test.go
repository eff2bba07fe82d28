package admin_test

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
)

// TestPage checks that the operators' page needs no token, that every file it names exists, and
// that its policy allows nothing from elsewhere.
func TestPage(t *testing.T) {
	srv := listen(t, fixture())
	html, body := request(t, "GET", srv.URL+"/", "")
	if html.StatusCode != 200 || !strings.HasPrefix(html.Header.Get("Content-Type"), "text/html") {
		t.Fatalf("%d %v", html.StatusCode, html.Header)
	}
	links := regexp.MustCompile(`(?:href|src)="([^"#][^"]*)"`).FindAllStringSubmatch(body, -1)
	if len(links) < 5 {
		t.Errorf("only %d files are linked", len(links))
	}
	for _, link := range append(links, []string{"", ""}) {
		res, body := request(t, "GET", srv.URL+"/"+link[1], "")
		if res.StatusCode != 200 || body == "" {
			t.Errorf("%s: %d", link[1], res.StatusCode)
		}
		policy := res.Header.Get("Content-Security-Policy")
		if !strings.Contains(policy, "default-src 'none'") || strings.Contains(policy, "unsafe") || strings.Contains(policy, "http") {
			t.Errorf("%s: policy %q", link[1], policy)
		}
		head, none := request(t, "HEAD", srv.URL+"/"+link[1], "")
		if head.StatusCode != 200 || none != "" || head.Header.Get("Content-Length") != res.Header.Get("Content-Length") {
			t.Errorf("HEAD %s: %d %v", link[1], head.StatusCode, head.Header)
		}
	}
	if res, _ := request(t, "POST", srv.URL+"/", "Bearer "+token); res.StatusCode != http.StatusMethodNotAllowed ||
		res.Header.Get("Allow") != "GET, HEAD" {
		t.Errorf("POST: %d %v", res.StatusCode, res.Header)
	}
}
