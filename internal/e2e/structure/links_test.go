package structure

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

var (
	markdownLink = regexp.MustCompile(`\]\(([^):\s]+)\)`)
	markdownCode = regexp.MustCompile("(?s)```.*?```")
	headingLine  = regexp.MustCompile(`(?m)^#+ (.*)$`)
	notInAnchors = regexp.MustCompile(`[^a-z0-9 _-]`)
)

func hasAnchor(page []byte, anchor string) bool {
	for _, found := range headingLine.FindAllSubmatch(page, -1) {
		if strings.ReplaceAll(notInAnchors.ReplaceAllString(strings.ToLower(string(found[1])), ""), " ", "-") == anchor {
			return true
		}
	}
	return false
}

func TestLinksOfTheDocumentation(t *testing.T) {
	for _, folder := range []string{"", "docs", "docs/*"} {
		pages, err := filepath.Glob(filepath.Join("../../..", folder, "*.md"))
		testkit.Must(t, err)
		for _, page := range pages {
			text, err := os.ReadFile(page)
			testkit.Must(t, err)
			for _, link := range markdownLink.FindAllSubmatch(markdownCode.ReplaceAll(text, nil), -1) {
				path, anchor, _ := strings.Cut(string(link[1]), "#")
				target := page
				if path != "" {
					target = filepath.Join(filepath.Dir(page), path)
				}
				if _, err = os.Stat(target); err == nil && anchor != "" {
					if content, _ := os.ReadFile(target); !hasAnchor(content, anchor) {
						err = os.ErrNotExist
					}
				}
				if err != nil {
					t.Errorf("%s: %s leads nowhere", page, link[1])
				}
			}
		}
	}
}
