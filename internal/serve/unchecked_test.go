package serve

import (
	"bytes"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
)

// A further user needs a review: its client must neither choose the key nor get the result.
func TestOnlyKnownFeaturesReadUnchecked(t *testing.T) {
	known := []string{"internal/serve/hooks", "internal/derive/image/watermark", "internal/derive/video"}
	module := os.DirFS("../..")
	for _, folder := range []string{"gateway", "internal"} {
		err := fs.WalkDir(module, folder, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
				return err
			}
			text, err := fs.ReadFile(module, name)
			if bytes.Contains(text, []byte(".Unchecked()")) && !slices.Contains(known, path.Dir(name)) {
				t.Errorf("%s reads without authorisation: use Exchange.Objects, or add the package to this test", name)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}
