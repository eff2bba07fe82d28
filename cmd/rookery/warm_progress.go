package main

import (
	"fmt"
	"io"
	"strings"
	"time"

	"rookery/internal/cli/terminal"
	"rookery/internal/prewarm"
)

// progressInterval is the time between two lines about a task in the same state.
const progressInterval = 2 * time.Second

// warmProgress prints the progress of a prewarming task, a line at a time.
type warmProgress struct {
	w     io.Writer
	last  string
	at    time.Time
	state prewarm.State // of the last line; "" before the first
}

func (o *warmProgress) show(t *prewarm.Task) error {
	line := warmLine(t)
	if o.state == t.State && (line == o.last || time.Since(o.at) < progressInterval) {
		return nil
	}
	var text strings.Builder
	if o.state == "" {
		terminal.Fprintf(&text, "task %s\n", t.ID)
	}
	terminal.Fprintf(&text, "%s\n", line)
	if t.State.Ended() {
		for _, f := range t.Errors {
			terminal.Fprintf(&text, "%q: %s\n", f.Key, f.Error)
		}
		writeZones(&text, t)
	}
	o.state, o.last, o.at = t.State, line, time.Now()
	_, err := io.WriteString(o.w, text.String())
	return err
}

// warmLine describes the progress in one line.
func warmLine(t *prewarm.Task) string {
	if t.State == prewarm.Listing {
		return fmt.Sprintf("listing: %d objects, %s", t.Listed.Objects, size(t.Listed.Bytes))
	}
	if t.OnlyCheck {
		return checkLine(t)
	}
	state := t.State
	if state == prewarm.Complete && t.Failed > 0 {
		state = "ended with errors"
	}
	line := fmt.Sprintf("%s: %d of %d objects, %s read, %d were cached",
		state, t.Objects, t.Listed.Objects, size(t.Bytes), t.Cached)
	if t.Refused > 0 {
		line += fmt.Sprintf(", %d must not be cached", t.Refused)
	}
	if t.Failed > 0 {
		line += fmt.Sprintf(", %d failed", t.Failed)
	}
	if t.SecondsLeft != nil {
		line += fmt.Sprintf(", about %v left", time.Duration(*t.SecondsLeft)*time.Second)
	}
	for _, n := range t.Nodes {
		if n.Pause != "" {
			line += fmt.Sprintf("; %s pauses: %s", n.Node, n.Pause)
		}
	}
	return line
}

func checkLine(t *prewarm.Task) string {
	if !t.State.Ended() {
		return fmt.Sprintf("checking: %d of %d objects", t.Objects, t.Listed.Objects)
	}
	line := fmt.Sprintf("cached: %d of %d objects, %s", t.Cached, t.Listed.Objects, size(t.CachedBytes))
	if t.Listed.Unsized == 0 {
		line += " of " + size(t.Listed.Bytes)
	}
	if t.Expired > 0 {
		line += fmt.Sprintf("; %d have expired, so their next read revalidates them", t.Expired)
	}
	return line
}

// writeZones says what each zone has done, or which zones were left out.
func writeZones(w io.Writer, t *prewarm.Task) {
	for _, z := range t.Zones {
		terminal.Fprintf(w, "zone %s: %d of %d objects are cached\n", orNone(z.Zone), z.Cached+z.Fetched, z.Objects)
	}
	if len(t.OtherZones) == 0 || t.AllZones {
		return
	}
	done := "warmed"
	if t.OnlyCheck {
		done = "checked"
	}
	terminal.Fprintf(w, "These zones cache objects separately, and were not %s: %s. Add --all-zones for them.\n",
		done, strings.Join(t.OtherZones, ", "))
}
