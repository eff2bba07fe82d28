// Package tail keeps a node's latest requests for the operators who are watching them.
//
// A viewer polls with an id of its own. The first poll starts a watch, and a watch without polls ends. So each poll is
// authorised anew and finds the present nodes, and no request ever waits for a viewer. Filters apply before a line is
// kept, so a viewer of a quiet client loses nothing on a busy node.
package tail

import (
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// MaxLines is how many lines a node keeps for a viewer between two polls. It counts further ones as lost.
	MaxLines = 1000
	// MaxPerCaller is how many watches one caller may have at once.
	MaxPerCaller = 8
	// MaxShared is how many watches all callers without OwnPlaces may have together.
	MaxShared = 16
	// OwnPlaces begins the name of a caller whose watches no other caller can keep out. The configuration must limit
	// the number of such callers.
	OwnPlaces = "token:"
	// Patience is how long a watch lasts without a poll.
	Patience = 10 * time.Second
)

// Batch has what a node has kept for a viewer since the last poll.
type Batch struct {
	Lines []Line `json:"lines"`
	Lost  uint64 `json:"lost"`
	// Began says that this poll has started the watch, so earlier requests are neither in Lines nor in Lost.
	Began bool `json:"began"`
	// IsFull says that there is no room for another watch.
	IsFull bool `json:"full"`
}

// Watches are the watches of one node. The zero value has none. Safe for concurrent use.
type Watches struct {
	mu  sync.Mutex               // is held while all is replaced
	all atomic.Pointer[[]*watch] // nil for none
}

type watch struct {
	viewer string
	filter Filter
	end    *time.Timer

	mu   sync.Mutex
	kept Batch
}

// IsWatched reports whether there is a viewer. It is all that a request costs while there is none.
func (s *Watches) IsWatched() bool { return s.all.Load() != nil }

func (s *Watches) current() []*watch {
	if all := s.all.Load(); all != nil {
		return *all
	}
	return nil
}

// Add keeps a copy of a line for each viewer whose filter selects it.
func (s *Watches) Add(l *Line) {
	for _, w := range s.current() {
		if w.filter.selects(l) {
			w.keep(l)
		}
	}
}

func (w *watch) keep(l *Line) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.kept.Lines) < MaxLines {
		w.kept.Lines = append(w.kept.Lines, l.clone())
	} else {
		w.kept.Lost++
	}
}

func (w *watch) take() (b Batch) {
	w.mu.Lock()
	defer w.mu.Unlock()
	b, w.kept = w.kept, Batch{}
	return b
}

// Poll returns a viewer's lines since its last poll. Another filter than last time replaces its watch. A viewer
// is the name of a caller, a zero byte, and an id that the caller has chosen.
func (s *Watches) Poll(viewer string, f Filter) Batch {
	s.mu.Lock()
	defer s.mu.Unlock()
	var others []*watch
	for _, w := range s.current() {
		if w.viewer != viewer {
			others = append(others, w)
		} else if reflect.DeepEqual(w.filter, f) {
			w.end.Reset(Patience)
			return w.take()
		}
	}
	if !hasRoom(others, viewer) {
		return Batch{IsFull: true}
	}
	w := &watch{viewer: viewer, filter: f}
	w.end = time.AfterFunc(Patience, func() { s.remove(w) })
	s.all.Store(new(append(others, w)))
	return Batch{Began: true}
}

// hasRoom reports whether a viewer may have a watch beside the others.
func hasRoom(others []*watch, viewer string) bool {
	caller, _, _ := strings.Cut(viewer, "\x00")
	own, shared := 0, 0
	for _, w := range others {
		if strings.HasPrefix(w.viewer, caller+"\x00") {
			own++
		}
		if !strings.HasPrefix(w.viewer, OwnPlaces) {
			shared++
		}
	}
	return own < MaxPerCaller && (shared < MaxShared || strings.HasPrefix(caller, OwnPlaces))
}

func (s *Watches) remove(ended *watch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if rest := slices.DeleteFunc(slices.Clone(s.current()), func(w *watch) bool { return w == ended }); len(rest) > 0 {
		s.all.Store(&rest)
	} else {
		s.all.Store(nil)
	}
}
