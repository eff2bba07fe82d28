package testkit

import (
	"bytes"
	"slices"
	"strings"
	"sync"
)

// Log collects what a logger or a process writes. The zero value is ready, and safe for concurrent use.
type Log struct {
	mu   sync.Mutex
	text bytes.Buffer
}

// Write implements io.Writer.
func (l *Log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

// String returns all that was written.
func (l *Log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// HasLine reports whether one line of a text contains all the parts.
func HasLine(text string, parts []string) bool {
	return slices.ContainsFunc(strings.Split(text, "\n"), func(line string) bool { return ContainsAll(line, parts) })
}

// ContainsAll reports whether a text contains all the parts.
func ContainsAll(text string, parts []string) bool {
	return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(text, part) })
}
