package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"rookery/admin"
	"rookery/internal/cli/terminal"
)

type statusCmd struct {
	nodeFlags
}

// Help returns the last part of the --help text.
func (statusCmd) Help() string {
	return "Example:\n\n\tROOKERY_TOKEN=secret rookery status --admin http://127.0.0.1:9081\n"
}

// status has the answers of one node's status endpoints.
type status struct {
	Health  admin.Health  `json:"health"`
	Ready   admin.Ready   `json:"ready"`
	Cluster admin.Cluster `json:"cluster"`
	Stats   admin.Stats   `json:"stats"`
	// Nodes is what each member reports of itself. NodesError says why it is missing.
	Nodes      []admin.NodeView `json:"nodes"`
	NodesError string           `json:"nodes_error,omitempty"`
	// Stopped has the nodes that have drained lately.
	Stopped []admin.StoppedNode `json:"stopped,omitempty"`
	// Refusing has the buckets that refuse most requests.
	Refusing []admin.Refusing `json:"refusing,omitempty"`
	// Warnings are the cluster's other problems.
	Warnings []string `json:"warnings,omitempty"`
	// WeightAdvice says which weights would fit the nodes' disks, if the present ones do not.
	WeightAdvice string `json:"weight_advice,omitempty"`
	// FileErrors are the errors in the node's file on this machine, as this command has read it.
	FileErrors []string `json:"file_errors,omitempty"`
}

// Run prints the status of one node. It also succeeds if the node is degraded or not ready, or its file has a fault.
func (c *statusCmd) Run(ctx context.Context, p *process) error {
	node := c.client()
	defer node.close()
	s, err := fetchStatus(ctx, node)
	if err != nil {
		return err
	}
	if c.local.base != "" { // otherwise the file may be that of another node
		for _, e := range c.local.fileErrors {
			s.FileErrors = append(s.FileErrors, e.Error())
		}
	}
	if c.JSON {
		return printJSON(p.stdout, s)
	}
	_, err = io.WriteString(p.stdout, s.text())
	return err
}

func fetchStatus(ctx context.Context, node *client) (status, error) {
	var s status
	if err := node.get(ctx, "/health", &s.Health); err != nil {
		return s, err
	}
	if err := node.get(ctx, "/ready", &s.Ready, http.StatusServiceUnavailable); err != nil {
		return s, err
	}
	if err := node.get(ctx, "/admin/cluster", &s.Cluster); err != nil {
		return s, err
	}
	if err := node.get(ctx, "/admin/cache/stats", &s.Stats); err != nil {
		return s, err
	}
	all := admin.Nodes{Nodes: []admin.NodeView{}}
	if err := node.get(ctx, "/admin/nodes", &all); err != nil {
		s.NodesError = err.Error()
	}
	s.Nodes, s.Refusing, s.WeightAdvice = all.Nodes, all.Refusing, weightAdvice(all.Nodes)
	s.Warnings, s.Stopped = all.Warnings, all.Stopped
	return s, ctx.Err()
}

// text formats the status as tables: the node, the members, the cache.
func (s *status) text() string {
	var out strings.Builder
	table := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
	ready := "yes"
	if !s.Ready.Ready {
		ready = "no" + because(s.Ready.Reasons)
	}
	terminal.Fprintf(table, "node\t%s, version %s\n", s.Health.Node, s.Health.Version)
	terminal.Fprintf(table, "health\t%s\n", s.healthText())
	for _, r := range s.Refusing {
		terminal.Fprintf(table, "refusing\t%s\n", r.Text)
	}
	for _, text := range s.Warnings {
		terminal.Fprintf(table, "warning\t%s\n", text)
	}
	terminal.Fprintf(table, "ready\t%s\n", ready)
	for _, b := range s.Health.Followed {
		terminal.Fprintf(table, "bucket\t%s\n", followedText(b))
	}
	fmt.Fprintf(table, "config\tgeneration %d%s\n", s.Cluster.Generation, reloadText(s.Cluster.Reload))
	s.fileRows(table)
	terminal.Fprintf(table, "ring\t%s\n", s.Cluster.Fingerprint)
	if s.WeightAdvice != "" {
		terminal.Fprintf(table, "weights\t%s\n", s.WeightAdvice)
	}
	terminal.Fprintf(table, "council\t%s\n", councilText(s.Cluster.Council))
	terminal.Fprintf(table, "lease\t%s\n\n", leaseText(s.Cluster.Lease))

	s.memberTable(table)
	s.cacheTable(table)
	_ = table.Flush() // a strings.Builder returns no errors
	return out.String()
}

// healthText describes the node's health. The cluster's problems do not change that state, so the text adds them.
func (s *status) healthText() string {
	text := string(s.Health.State) + because(s.Health.Reasons)
	hasFailed := func(m admin.Member) bool { return m.State == "failed" }
	switch {
	case len(s.Refusing) > 0:
		text += " for the node itself; the cluster refuses requests, see below"
	case len(s.Warnings) > 0, slices.ContainsFunc(s.Cluster.Members, hasFailed):
		text += " for the node itself; the cluster needs attention, see below"
	}
	return text
}

// fileRows prints the errors in the node's file, except those that the last reload has reported.
func (s *status) fileRows(w io.Writer) {
	title := "file\thas a fault, with this command's environment:\n"
	for _, line := range s.FileErrors {
		if r := s.Cluster.Reload; r == nil || !strings.Contains(r.Refused, line) {
			fmt.Fprintf(w, "%s\t%s\n", title, terminal.Escape(line))
			title = ""
		}
	}
}

// memberTable prints the members. The health is the last column, because its reasons are long.
func (s *status) memberTable(w io.Writer) {
	fmt.Fprintln(w, "MEMBER\tSTATE\tZONE\tPEER ADDRESS\tVERSION\tHEALTH")
	for _, m := range s.Cluster.Members {
		terminal.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n",
			m.Name, memberState(m), orNone(m.Zone), orNone(m.PeerAddress), orNone(m.Version), s.healthOf(m.Name))
	}
	for _, n := range s.Stopped {
		terminal.Fprintf(w, "%s\tstopped\t%s\t-\t-\tsince %s\n", n.Name, orNone(n.Zone), n.At.Format(time.RFC3339))
	}
	if s.NodesError != "" {
		terminal.Fprintf(w, "the health of the members is unknown: %s\n", s.NodesError)
	}
	fmt.Fprintln(w)
}

// healthOf describes what a member reports of itself.
func (s *status) healthOf(member string) string {
	i := slices.IndexFunc(s.Nodes, func(n admin.NodeView) bool { return n.Name == member })
	if i < 0 {
		return "-"
	}
	own := s.Nodes[i].Status
	if own == nil {
		return "unknown (" + s.Nodes[i].Reason + ")"
	}
	text := string(own.Health.State) + because(own.Health.Reasons)
	if !own.Ready.Ready {
		text += ", not ready" + because(own.Ready.Reasons)
	}
	return text
}

// cacheTable prints the size of the cache, and the counters since the node's start.
func (s *status) cacheTable(w io.Writer) {
	disk, hot, flights, reads := s.Stats.Disk, s.Stats.Hot, s.Stats.Flights, s.Stats.Reads
	full := ""
	if disk.Full {
		full = ", full: nothing is stored"
	}
	fmt.Fprintln(w, "CACHE\tHITS\tMISSES\tHOLDS")
	fmt.Fprintf(w, "hot\t%d\t%d\t%s of %s, %d objects\n", reads.Hot.Hits, reads.Hot.Misses,
		size(hot.UsedBytes), size(hot.CapacityBytes), hot.Entries)
	fmt.Fprintf(w, "disk\t%d\t%d\t%s of %s, %d segments%s\n", reads.Disk.Hits, reads.Disk.Misses,
		size(disk.UsedBytes), size(disk.CapacityBytes), disk.Segments, full)
	for _, d := range s.Stats.Disks {
		fmt.Fprintf(w, "\t\t\t%s of %s in %q, %s\n", size(d.UsedBytes), size(d.CapacityBytes), d.Path, d.State)
	}
	if reads.Redis != (admin.Tier{}) {
		fmt.Fprintf(w, "redis\t%d\t%d\t-\n", reads.Redis.Hits, reads.Redis.Misses)
	}
	fmt.Fprintf(w, "peer\t%d\t%d\t-\n\n", reads.Peer.Hits, reads.Peer.Misses)
	fmt.Fprintf(w, "origin\t%d requests, %s received\n", reads.Origin.Requests, size(int64(reads.Origin.Bytes)))
	s.confirmedRow(w)
	fmt.Fprintf(w, "collapsed\t%d readers waited for another's request\n", reads.Collapsed)
	fmt.Fprintf(w, "bypassed\t%d responses were not cacheable\n", reads.Bypassed)
	fmt.Fprintf(w, "flights\t%d, holding %s\n", flights.Count, size(flights.Bytes))
	fmt.Fprintf(w, "evicted\t%d records, %s reclaimed, %s kept by copying\n", disk.Evictions,
		size(int64(disk.ReclaimedBytes)), size(int64(disk.ReinsertedBytes)))
	fmt.Fprintf(w, "corrupt\t%d records\n", disk.CorruptRecords)
	for _, r := range s.Stats.Reserves {
		fmt.Fprintf(w, "reserve\t%s of %s for %q\n", size(r.UsedBytes), size(r.SizeBytes), r.Bucket+":"+r.Match)
	}
}

// confirmedRow prints how many hits have needed S3, unless the node's release does not count them.
func (s *status) confirmedRow(w io.Writer) {
	for _, n := range s.Nodes {
		if n.Name == s.Health.Node && n.Status != nil {
			c := n.Status.Traffic.Details.Confirmed
			fmt.Fprintf(w, "revalidated\t%d of its clients' hits needed a request to S3\n", c.Hot+c.Disk+c.Peer+c.Redis)
		}
	}
}

// dateAndTime is the layout of the times in a status.
const dateAndTime = "2006-01-02 15:04:05 MST"

func followedText(b admin.Followed) string {
	if b.IsSampleOnly {
		return b.Bucket + " is followed since " + b.Since.Format(dateAndTime) +
			", on the evidence of a sample alone: its notifications cannot be verified"
	}
	if b.IsFollowed {
		return b.Bucket + " is followed since " + b.Since.Format(dateAndTime)
	}
	return b.Bucket + " is not followed since " + b.Since.Format(dateAndTime) + ": " + b.Reason
}

// reloadText describes the result of the last reload, with a line for each error.
func reloadText(r *admin.LastReload) string {
	switch {
	case r == nil:
		return ", not reloaded since the start"
	case r.Refused == "":
		return ", in use since " + r.At.Format(dateAndTime)
	}
	text := ", still in use: the reload at " + r.At.Format(dateAndTime) + " was refused:"
	for line := range strings.SplitSeq(r.Refused, "\n") {
		text += "\n\t" + terminal.Escape(line)
	}
	return text
}

func councilText(c admin.CouncilView) string {
	if c.ID == "" {
		return "none"
	}
	text := fmt.Sprintf("leader %s, voters %s; applied %d of %d",
		orNone(c.Leader), orNone(strings.Join(c.Voters, ", ")), c.Applied, c.Commit)
	if c.WaitingPurges > 0 {
		text += fmt.Sprintf("; purges that wait for a quorum: %d", c.WaitingPurges)
	}
	return terminal.Escape(text)
}

func leaseText(l admin.Lease) string {
	if !l.Held {
		return "none: hits are revalidated at S3"
	}
	if l.Until == nil {
		return "held"
	}
	return "held until " + l.Until.Format("15:04:05.000 MST")
}

func memberState(m admin.Member) string {
	switch {
	case m.Unfit != "":
		return m.State + " (unfit: " + m.Unfit + ")"
	case m.Weight != 1:
		return fmt.Sprintf("%s (weight %g)", m.State, m.Weight)
	}
	return m.State
}

// because formats reasons in parentheses.
func because(reasons []string) string {
	if len(reasons) == 0 {
		return ""
	}
	return " (" + strings.Join(reasons, "; ") + ")"
}

// size formats a number of bytes with a unit of KiB, MiB and so on.
func size(bytes int64) string {
	if bytes < 1<<10 {
		return fmt.Sprintf("%d B", bytes)
	}
	value, unit := float64(bytes)/(1<<10), 0
	for value >= 1<<10 && unit < len("KMGTPE")-1 {
		value, unit = value/(1<<10), unit+1
	}
	return fmt.Sprintf("%.1f %ciB", value, "KMGTPE"[unit])
}
