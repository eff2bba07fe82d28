package admin

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"rookery/internal/purge"
)

// lookupWait limits how long S3 or a silent node delays a response that only needs them for its warnings.
const lookupWait = 2 * time.Second

// likelyMistakes returns the warnings about a purge's bucket and names. It asks S3 whether a bucket that only "*"
// stands for exists, and whether a single odd name does. The sender needs the right to list the bucket for that.
func (h *handler) likelyMistakes(ctx context.Context, scopes []purge.Scope) []string {
	first, warnings := scopes[0], slices.Concat(blanksInScopes(scopes), h.purgeWarnings(ctx, scopes))
	if first.Kind == purge.All || !sight(ctx)(first.Bucket) {
		return warnings
	}
	if h.HasBucket != nil && !h.Settings().buckets[first.Bucket] {
		ctx, cancel := context.WithTimeout(ctx, lookupWait)
		defer cancel()
		if exists, err := h.HasBucket(ctx, first.Bucket); err == nil && !exists {
			return []string{fmt.Sprintf("S3 has no bucket %q: unless it was deleted, check its name", first.Bucket)}
		}
	}
	if len(warnings) > 0 && len(scopes) == 1 && h.isListed(ctx, first) {
		return nil
	}
	return warnings
}

// isListed reports whether S3 lists a scope's object, or a name with its prefix. A folder's marker is no object.
func (h *handler) isListed(ctx context.Context, s purge.Scope) bool {
	if h.Folder == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, lookupWait)
	defer cancel()
	v, _ := h.Folder(ctx, FolderQuery{Bucket: s.Bucket, Prefix: s.Name, Limit: 1}) // empty after an error
	if s.Kind == purge.Prefix {
		return len(v.Objects)+len(v.Folders) > 0
	}
	return len(v.Objects) > 0 && v.Objects[0].Name == s.Name && !strings.HasSuffix(s.Name, "/")
}
