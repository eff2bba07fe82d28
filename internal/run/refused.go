package run

import (
	"errors"
	"fmt"
	"strings"

	"rookery/internal/config"
)

// restartError lists the keys that a reload cannot change.
type restartError []string

func (e restartError) Error() string {
	return fmt.Sprintf("a reload cannot change %s: restart the node, or restore the old values", strings.Join(e, ", "))
}

// whyRefused summarizes an error, and returns its position in the file if it has one. Everyone who
// can reach the admin listener can read the summary, so it contains no value of the file.
func whyRefused(err error) (why, at string) {
	if wrong := new(config.Error); errors.As(err, &wrong) {
		at = fmt.Sprintf("%s:%d:%d", wrong.File, wrong.Line, wrong.Column)
		return "see " + at, at
	}
	if fixed := restartError(nil); errors.As(err, &fixed) {
		return strings.Join(fixed, ", ") + ": can only be changed by a restart", ""
	}
	return "see the log", ""
}

// recordRefusal reports a refused configuration in the log and in /health.
func (n *Node) recordRefusal(err error) {
	why, at := whyRefused(err)
	n.reloads.refused.Store(&why)
	fields := []any{"generation", n.current().number, "err", err}
	if at != "" {
		fields = append(fields, "at", at)
	}
	n.log.Error("configuration refused, the previous one stays in use", fields...)
}
