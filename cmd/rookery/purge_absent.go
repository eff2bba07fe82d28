package main

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"time"

	"rookery/admin"
)

// lookupTime limits all lookups of absentKeysWarning together. Only tests change it.
var lookupTime = 2 * time.Second

// absentKeysWarning looks up the first, the middle and the last key of a purged list at S3, and returns a warning if S3
// has none of them. That finds a listing in any format whose lines are not plain keys. There is no warning if the
// caller may not list the bucket, or if S3 does not respond in time.
func absentKeysWarning(ctx context.Context, node *client, bucket string, keys []string) []string {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	var token admin.Holder
	if err := node.get(ctx, "/admin/token", &token); err != nil || !slices.Contains(token.Actions, "view") {
		return nil // a refused lookup would stand in the audit log
	}
	sample := slices.Compact([]string{keys[0], keys[len(keys)/2], keys[len(keys)-1]})
	for _, key := range sample {
		var first admin.Folder
		query := url.Values{"bucket": {bucket}, "prefix": {key}, "limit": {"1"}}
		if err := node.get(ctx, "/admin/objects?"+query.Encode(), &first); err != nil {
			return nil
		}
		if len(first.Objects) > 0 && first.Objects[0].Name == key {
			return nil
		}
	}
	return []string{fmt.Sprintf("S3 has no object for the keys that were looked up (%d of %d); the first is %q. "+
		"Unless you have deleted these objects, the list's lines are not plain keys, and the objects are still cached",
		len(sample), len(keys), keys[0])}
}
