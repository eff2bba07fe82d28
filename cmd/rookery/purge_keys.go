package main

import (
	"context"
	"fmt"
	"slices"

	"rookery/internal/cli/terminal"
	"rookery/internal/object"
	"rookery/internal/purge"
)

// maxPurgedKeys is the longest list of keys to purge. It is read as a whole, so that an invalid line purges nothing.
const maxPurgedKeys = 100_000

// purgeList purges the keys of c.Keys, as many at a time as one purge may have. The first purge has the
// given ID, and the others have it with a number.
func (c *purgeCmd) purgeList(ctx context.Context, p *process, node *client, id string) error {
	var keys []string
	list := keyFile{path: *c.Keys, stdin: p.stdin, outdated: true} // a deleted object may still be cached
	err := list.read(ctx, func(o object.Listed) error {
		if len(keys) == maxPurgedKeys {
			return fmt.Errorf("it has more than %d keys: purge them with --prefix, or use several lists", maxPurgedKeys)
		}
		keys = append(keys, o.Name)
		return nil
	})
	if err != nil {
		return fmt.Errorf("%s: %w", list.path, err)
	}
	terminal.Fprintf(p.stderr, "rookery: keys in the list: %d; the first is %q\n", len(keys), keys[0])
	if list.warning != "" {
		warn(p.stderr, list.warning)
	}
	sent := 0
	var leftOut []string
	for part := range slices.Chunk(keys, purge.MaxScopes) {
		body := c.body(id)
		body["keys"] = part
		if sent > 0 {
			body["id"] = fmt.Sprintf("%s-%d", id, sent/purge.MaxScopes+1)
		}
		if list.s3Bucket != "" {
			body["s3_bucket"] = list.s3Bucket
		}
		entries, err := c.purge(ctx, p, node, body, id)
		if err != nil {
			if len(keys) > len(part) {
				err = fmt.Errorf("stopped at keys %d to %d of %d: %w", sent+1, sent+len(part), len(keys), err)
			}
			return err
		}
		sent, leftOut = sent+len(part), append(leftOut, entries...)
	}
	if list.warning == "" && list.s3Bucket == "" { // an inventory is a list of keys, and often of deleted objects
		checkKeys(ctx, p.stderr, node, *c.Bucket, keys)
	}
	return leftOutError(leftOut)
}
