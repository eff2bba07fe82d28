package nodes

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"
)

// ReloadBuckets replaces Options.Buckets in the node's file, and returns when the node uses them.
func (n *Process) ReloadBuckets(ctx context.Context, buckets string) error {
	file := n.ConfigFile()
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	changed := strings.Replace(string(text), n.options.Buckets, buckets, 1)
	if err := os.WriteFile(file, []byte(changed), 0o600); err != nil {
		return err
	}
	n.options.Buckets = buckets
	for {
		got := n.TryAdmin(ctx, http.MethodPost, "/admin/reload", "")
		if got.Err != nil || got.Status == http.StatusOK {
			return got.Err
		}
		if got.Status != http.StatusConflict { // 409: the node has seen the new file, and is reloading it
			return fmt.Errorf("reload %s: %d %s", n.Name, got.Status, got.Body)
		}
		if err := Pause(ctx, 50*time.Millisecond); err != nil {
			return err
		}
	}
}
