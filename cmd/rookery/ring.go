package main

import (
	"context"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"text/tabwriter"

	"rookery/admin"
	"rookery/internal/cli/terminal"
	"rookery/internal/object"
)

type ringCmd struct {
	nodeFlags
	Offset    uint64    `help:"A position in the object, in bytes. Each extent of 64 MiB has its own owner." default:"0" placeholder:"BYTES"`
	VersionID string    `help:"The object's version ID at S3." placeholder:"ID"`
	Key       keyOfArgs `arg:"" help:"The object, as bucket:key."`
}

// Help returns the last part of the --help text.
func (ringCmd) Help() string {
	return "Example:\n\n\trookery ring 'public:photos/a b.jpg' --offset 67108864\n"
}

// Run prints the owner of the key.
func (c *ringCmd) Run(ctx context.Context, p *process) error {
	query := url.Values{"key": {c.Key.String()}, "offset": {strconv.FormatUint(c.Offset, 10)}}
	if c.VersionID != "" {
		query.Set("versionId", c.VersionID)
	}
	node := c.client()
	defer node.close()
	var answer admin.Ring
	if err := node.get(ctx, "/admin/ring?"+query.Encode(), &answer); err != nil {
		return err
	}
	if c.JSON {
		return printJSON(p.stdout, answer)
	}
	table := tabwriter.NewWriter(p.stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "KEY\tEXTENT\tOWNER\tSUCCESSORS")
	terminal.Fprintf(table, "%s\t%d\t%s\t%s\n", answer.Key, answer.Extent,
		orNone(answer.Owner), orNone(strings.Join(answer.Successors, ", ")))
	return table.Flush()
}

// keyOfArgs is an object's key on the command line. A malformed key is a usage error.
type keyOfArgs struct{ object.Key }

// UnmarshalText parses bucket:name.
func (k *keyOfArgs) UnmarshalText(text []byte) (err error) {
	k.Key, err = admin.ParseKey(string(text))
	return err
}

// orNone returns "-" for an empty cell of a table.
func orNone(s string) string {
	if s == "" {
		return "-"
	}
	return s
}
