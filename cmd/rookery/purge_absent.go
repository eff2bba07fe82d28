package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"time"

	"rookery/admin"
)

// lookupTime limits all lookups of checkKeys together. Only tests change it.
var lookupTime = 2 * time.Second

// checkKeys looks up the first, the middle and the last key of a purged list at S3, and warns if S3 has none of them.
// That finds a listing in any format whose lines are not plain keys. If the keys cannot be looked up, it says so.
func checkKeys(ctx context.Context, stderr io.Writer, node *client, bucket string, keys []string) {
	sample := slices.Compact([]string{keys[0], keys[len(keys)/2], keys[len(keys)-1]})
	switch isFound, err := hasAny(ctx, node, bucket, sample); {
	case err != nil:
		fmt.Fprintf(stderr, "rookery: note: could not check that S3 has these keys, because %v\n", err)
	case !isFound:
		warn(stderr, fmt.Sprintf("S3 has no object for the keys that were looked up (%d of %d); the first is %q. "+
			"Unless you have deleted these objects, the list's lines are not plain keys, and the objects are still "+
			"cached", len(sample), len(keys), keys[0]))
	}
}

var (
	errCannotView = errors.New("the token lacks the action view")
	errNotListed  = errors.New("the node did not get a listing of the bucket")
)

// hasAny reports whether S3 has one of the keys. Its errors fit into one line.
func hasAny(ctx context.Context, node *client, bucket string, keys []string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	var token admin.Holder
	if err := node.get(ctx, "/admin/token", &token); err != nil {
		return false, errNotListed
	}
	if !slices.Contains(token.Actions, "view") { // a refused lookup would stand in the audit log
		return false, errCannotView
	}
	for _, key := range keys {
		var first admin.Folder
		query := url.Values{"bucket": {bucket}, "prefix": {key}, "limit": {"1"}}
		if err := node.get(ctx, "/admin/objects?"+query.Encode(), &first); err != nil {
			return false, errNotListed
		}
		if len(first.Objects) > 0 && first.Objects[0].Name == key {
			return true, nil
		}
	}
	return false, nil
}
