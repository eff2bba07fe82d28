package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"rookery/admin"
	"rookery/internal/cli/terminal"
)

type purgeCmd struct {
	nodeFlags
	Bucket *string       `help:"The bucket. Without --key, --keys, --prefix or --tag, all of it is purged." placeholder:"NAME"`
	Key    []string      `sep:"none" help:"The key of an object. All its versions are purged. Can be repeated." placeholder:"NAME"`
	Keys   *string       `help:"Purge the objects that this file names, in any format of warm --keys. - is standard input." placeholder:"FILE"`
	Prefix *string       `help:"Purge every object whose key begins with this text." placeholder:"TEXT"`
	Tag    []string      `sep:"none" help:"Purge every object with this tag. Can be repeated." placeholder:"TAG"`
	All    bool          `help:"Purge all objects in all buckets."`
	Soft   bool          `help:"Only mark the objects stale: nodes serve them while they revalidate them with S3."`
	ID     *string       `name:"id" help:"An ID for the purge, of your choice. A command with the same ID and scope continues the same purge." placeholder:"ID"`
	Wait   time.Duration `help:"How long to wait until no node serves the purged objects; ${default} if not given. With 0, wait only until the purge is saved." default:"1m" placeholder:"TIME"`
}

// Help returns the last part of the --help text.
func (purgeCmd) Help() string {
	return "Prints each node that has applied the purge. " +
		"If not all nodes have after --wait, the command fails, but the purge\n" +
		"continues. Run the same command with --id to wait for it again.\n" +
		"It also fails if another bucket shows the same objects, and the token does not cover that bucket.\n" +
		"Keys are taken literally. One that looks like a pattern, a path or a URL gets a warning.\n\n" +
		"Example:\n\n\trookery purge --bucket products --prefix img/2024/\n" +
		"\trookery purge --bucket products --key a.jpg --key b.jpg --soft\n" +
		"\trookery purge --bucket products --keys changed.csv\n"
}

const (
	// requestWait is how long the first request waits for the purge to complete.
	requestWait = 2 * time.Second
	// pollInterval is the time between the later requests for its progress.
	pollInterval = 250 * time.Millisecond
	// maxFailedPolls is how many requests in a row may fail, for example while the council elects a
	// leader.
	maxFailedPolls = 20
)

// Validate refuses an invalid scope, as a usage error. An empty value is invalid too: it is often a
// shell variable that is not set, and must not purge the whole bucket.
func (c *purgeCmd) Validate() error {
	scopes := 0
	for _, given := range []bool{len(c.Key) > 0, c.Keys != nil, c.Prefix != nil, len(c.Tag) > 0, c.All} {
		if given {
			scopes++
		}
	}
	empty := func(text *string) bool { return text != nil && *text == "" }
	switch {
	case slices.ContainsFunc([]*string{c.Bucket, c.Keys, c.Prefix, c.ID}, empty) ||
		slices.Contains(c.Key, "") || slices.Contains(c.Tag, ""):
		return errors.New("--bucket, --key, --keys, --prefix, --tag and --id must not be empty")
	case scopes > 1:
		return errors.New("give one of --key, --keys, --prefix, --tag and --all")
	case c.All && c.Bucket != nil:
		return errors.New("--all means every bucket: give it without --bucket")
	case !c.All && c.Bucket == nil:
		return errors.New("nothing to purge: " +
			"give --bucket, and --key, --prefix or --tag for a part of it, or give --all")
	case c.Wait < 0:
		return errors.New("--wait must not be negative")
	}
	return nil
}

// body returns the request's body, without the keys of a list.
func (c *purgeCmd) body(id string) map[string]any {
	body := map[string]any{"id": id, "wait": min(c.Wait, requestWait).String()}
	if c.Bucket != nil {
		body["bucket"] = *c.Bucket
	}
	if c.Soft {
		body["soft"] = true
	}
	switch {
	case c.All:
		body["all"] = true
	case len(c.Key) == 1:
		body["key"] = c.Key[0]
	case len(c.Key) > 1:
		body["keys"] = c.Key
	case c.Prefix != nil:
		body["prefix"] = *c.Prefix
	case len(c.Tag) > 0:
		body["tags"] = c.Tag
	}
	return body
}

// Run purges and waits until the purge is complete.
func (c *purgeCmd) Run(ctx context.Context, p *process) error {
	node := c.client()
	defer node.close()
	id := rand.Text() // so that the user can retry the purge even if no answer arrives
	if c.ID != nil {
		id = *c.ID
	}
	if c.Keys != nil {
		return c.purgeList(ctx, p, node, id)
	}
	leftOut, err := c.purge(ctx, p, node, c.body(id), id)
	return cmp.Or(err, leftOutError(leftOut))
}

// leftOutError returns the error for the entries that a purge has left out; nil if there are none.
func leftOutError(entries []string) error {
	if len(entries) == 0 {
		return nil
	}
	return fmt.Errorf("nodes may still serve the old objects in %s: use a token that also covers these buckets",
		terminal.Escape(strings.Join(slices.Compact(slices.Sorted(slices.Values(entries))), ", ")))
}

// purge sends one purge, prints its progress, and returns the entries that it has left out. id is the value of --id
// that continues the command.
func (c *purgeCmd) purge(
	ctx context.Context, p *process, node *client, body map[string]any, id string,
) (leftOut []string, err error) {
	out := purgeProgress{w: p.stdout, stderr: p.stderr}
	if c.JSON {
		out.w = io.Discard
	}
	last, err := c.follow(ctx, node, body, &out)
	if err != nil {
		return nil, fmt.Errorf("purge %s: %w", body["id"], err)
	}
	if c.JSON {
		err = printJSON(p.stdout, last)
	} else {
		err = out.end(last)
	}
	if err == nil && !last.Complete && c.Wait > 0 {
		err = fmt.Errorf("not complete after %v, waiting for %s; "+
			"the purge continues: run the command with --id %s to wait again",
			c.Wait, terminal.Escape(waitingFor(last)), id)
	}
	return last.LeftOut, err
}

// follow sends the purge, and then polls its progress until it is complete or c.Wait has passed. It
// returns the last answer.
func (c *purgeCmd) follow(
	ctx context.Context, node *client, body map[string]any, out *purgeProgress,
) (*admin.Purge, error) {
	expired := time.After(c.Wait)
	last, id := new(admin.Purge), body["id"]
	if err := node.post(ctx, "/admin/cache/purge", body, last, http.StatusAccepted); err != nil {
		return nil, err
	}
	if last.ID != id {
		return nil, fmt.Errorf("%s answers for purge %q: it is not a node, or a proxy changes its answers",
			node.base, last.ID)
	}
	for failed := 0; ; {
		if err := out.show(last); err != nil || last.Complete {
			return last, err
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-expired:
			return last, nil
		case <-time.After(pollInterval):
		}
		next := new(admin.Purge)
		err := node.get(ctx, "/admin/cache/purges/"+url.PathEscape(last.ID), next, http.StatusAccepted)
		switch {
		case err == nil && next.ID == id:
			next.Warnings, next.AlsoPurged, next.LeftOut = last.Warnings, last.AlsoPurged, last.LeftOut
			last, failed = next, 0
		case failed == maxFailedPolls:
			return nil, cmp.Or(err, fmt.Errorf("%s answers for purge %q", node.base, next.ID))
		default:
			failed++
		}
	}
}

// purgeProgress prints each node once, when it has applied the purge.
type purgeProgress struct {
	w       io.Writer
	stderr  io.Writer
	begun   bool
	printed []string // nodes
	queued  bool     // whether it has printed that there is no quorum
}

func (o *purgeProgress) show(p *admin.Purge) error {
	var text strings.Builder
	if !o.begun {
		o.begun = true
		warn(o.stderr, p.Warnings...)
		terminal.Fprintf(&text, "purge %s\n", p.ID)
		for _, bucket := range p.AlsoPurged {
			terminal.Fprintf(&text, "also in the bucket %s, which shows the same objects\n", bucket)
		}
	}
	if p.Number == 0 && !p.Complete && !o.queued {
		o.queued = true
		text.WriteString("queued on the node until the council has a quorum\n")
	}
	for _, n := range p.Nodes {
		if (!n.Applied && !n.Excused) || slices.Contains(o.printed, n.Name) {
			continue
		}
		o.printed = append(o.printed, n.Name)
		if n.Applied {
			terminal.Fprintf(&text, "%s  applied after %d ms\n", n.Name, n.MS)
		} else {
			terminal.Fprintf(&text,
				"%s  has not acknowledged, but its lease has expired: it must revalidate before it serves\n", n.Name)
		}
	}
	_, err := io.WriteString(o.w, text.String())
	return err
}

func (o *purgeProgress) end(p *admin.Purge) error {
	text := "complete\n"
	switch {
	case !p.Complete:
		text = "pending: " + terminal.Escape(waitingFor(p)) + "\n"
	case len(p.LeftOut) > 0:
		text = "complete, except in " + terminal.Escape(strings.Join(p.LeftOut, ", ")) + "\n"
	}
	_, err := io.WriteString(o.w, text)
	return err
}

func waitingFor(p *admin.Purge) string {
	switch {
	case p.Number == 0:
		return "a quorum of the council"
	case len(p.Pending) == 0:
		return "leases to expire"
	}
	return strings.Join(p.Pending, ", ")
}
