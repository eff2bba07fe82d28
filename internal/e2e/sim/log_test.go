package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// eventLog has what happened in one schedule. It is safe for concurrent use.
type eventLog struct {
	began time.Time

	mu     sync.Mutex
	events []event
	counts tally
}

type event struct {
	at      time.Time
	subject string // an object's name, or "" for an event that concerns all objects
	text    string
}

// tally counts how often things happened.
type tally map[string]int

func (l *eventLog) add(subject, format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.events = append(l.events, event{time.Now(), subject, fmt.Sprintf(format, args...)})
}

func (l *eventLog) count(what string) { l.countMany(what, 1) }

func (l *eventLog) countMany(what string, n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.counts[what] += n
}

// counted returns the counts so far. Nodes go on counting in the background.
func (l *eventLog) counted() tally {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.counts)
}

// history returns the last events that concern an object, up to a time.
func (l *eventLog) history(subject string, until time.Time) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var lines []string
	for _, e := range l.events {
		if (e.subject == "" || e.subject == subject) && !e.at.After(until) {
			lines = append(lines, fmt.Sprintf("%9.4f %s", e.at.Sub(l.began).Seconds(), e.text))
		}
	}
	return strings.Join(lines[max(0, len(lines)-*historyFlag):], "\n")
}

func (t tally) String() string {
	var text strings.Builder
	for _, what := range slices.Sorted(maps.Keys(t)) {
		fmt.Fprintf(&text, "%9d %s\n", t[what], what)
	}
	return text.String()
}
