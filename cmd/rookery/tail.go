package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"rookery/admin"
	"rookery/internal/cli/terminal"
	"rookery/internal/lib/pause"
	"rookery/internal/obs/tail"
)

// tailInterval is the time between two polls for requests.
const tailInterval = 500 * time.Millisecond

type tailCmd struct {
	nodeFlags
	Bucket     string        `help:"Show only the requests to this bucket." placeholder:"NAME"`
	Prefix     string        `help:"Show only the requests for keys that begin with this text." placeholder:"TEXT"`
	Client     string        `help:"Show only the requests of this access key or subject." placeholder:"NAME"`
	Status     []string      `help:"Show only these statuses or classes, such as 403,5xx." placeholder:"STATUS"`
	Misses     bool          `help:"Show only the reads that needed S3."`
	SlowerThan time.Duration `help:"Show only the requests that took at least this long, such as 500ms." placeholder:"TIME"`
}

// Help returns the last part of the --help text.
func (tailCmd) Help() string {
	return "Each line has the client, the source, the reason for a miss or a refusal, and where the time went.\n" +
		"The command runs until you interrupt it. With --json, each line is a JSON object.\n\n" +
		"Examples:\n\n\trookery tail --status 403,5xx\n\trookery tail --bucket products --client team-ml --misses\n"
}

// Validate refuses invalid filters, as a usage error.
func (c *tailCmd) Validate() error {
	if c.SlowerThan < 0 {
		return errors.New("--slower-than must not be negative")
	}
	_, err := tail.ParseStatuses(strings.Join(c.Status, ","))
	return err
}

// Run prints requests until ctx ends. After the first poll, it also waits for a node that restarts.
func (c *tailCmd) Run(ctx context.Context, p *process) error {
	node := c.client()
	defer node.close()
	query := url.Values{
		"bucket": {c.Bucket}, "prefix": {c.Prefix}, "client": {c.Client}, "status": {strings.Join(c.Status, ",")},
		"misses": {strconv.FormatBool(c.Misses)}, "slower_than": {c.SlowerThan.String()},
	}
	var last admin.Tail
	for ctx.Err() == nil {
		var v admin.Tail
		query.Set("viewer", last.Viewer)
		switch err := node.get(ctx, "/admin/tail?"+query.Encode(), &v); {
		case ctx.Err() != nil:
			continue
		case errors.Is(err, errNoAnswer) && last.Viewer != "":
			v.Viewer, v.Missing = last.Viewer, []admin.NodeFault{{Node: "all nodes", Reason: err.Error()}}
		case err != nil:
			return err
		}
		if err := c.print(p.stdout, v.Lines); err != nil {
			return err
		}
		reportGaps(p.stderr, &last, &v)
		last = v
		_ = pause.For(ctx, tailInterval) // the loop checks ctx
	}
	return nil
}

// reportGaps says which requests a poll lacks, unless that was so in the last one.
func reportGaps(w io.Writer, last, v *admin.Tail) {
	if began := strings.Join(v.Began, ", "); began != "" && last.Viewer == "" {
		terminal.Fprintf(w, "watching %s\n", began)
	} else if began != "" {
		warn(w, "watching "+began+" from now on; their lines since the last poll are lost")
	}
	if v.Lost > 0 {
		warn(w, fmt.Sprintf("%d lines are lost, because they came too fast; use a narrower filter", v.Lost))
	}
	for _, m := range v.Missing {
		if !slices.ContainsFunc(last.Missing, func(before admin.NodeFault) bool { return before.Node == m.Node }) {
			warn(w, "the requests of "+m.Node+" are missing: "+strings.TrimSpace(m.Reason))
		}
	}
}

func (c *tailCmd) print(w io.Writer, lines []tail.Line) error {
	out := bufio.NewWriter(w)
	for i := range lines {
		if !c.JSON {
			terminal.Fprintf(out, "%s\n", tailText(&lines[i]))
		} else if err := json.NewEncoder(out).Encode(&lines[i]); err != nil {
			return err
		}
	}
	return out.Flush()
}

// tailText describes a request in one line. It leaves out the phases that took less than a tenth of the time.
func tailText(l *tail.Line) string {
	method := l.Method
	if l.IsList {
		method = "LIST"
	}
	words := []string{
		l.Time.Local().Format("15:04:05.000"), l.Node, strconv.Itoa(l.Status), oneWord(method),
		oneWord(cmp.Or(l.Path, l.Bucket+"/"+l.Key)),
	}
	for _, field := range [][2]string{
		{"client", orNone(l.Client)},
		{"session", l.Session},
		{"remote", l.Remote},
		{"source", l.Source},
		{"reason", l.Reason},
		{"error", l.Error},
		{"s3_error", l.S3Error},
	} {
		if field[1] != "" {
			words = append(words, field[0]+"="+oneWord(field[1]))
		}
	}
	words = append(words, fmt.Sprintf("bytes=%d took=%.1fms", l.Bytes, l.Duration))
	l.Each(func(name string, took float64) {
		if took >= max(0.1, l.Duration/10) {
			words = append(words, fmt.Sprintf("%s=%.1fms", name, took))
		}
	})
	return strings.Join(words, " ")
}

// oneWord quotes a text that could be taken for several fields.
func oneWord(text string) string {
	if strings.Contains(text, " ") {
		return strconv.Quote(text)
	}
	return quoted(text)
}
