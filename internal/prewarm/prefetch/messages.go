package prefetch

import (
	"strings"

	"rookery/internal/object"
)

// A path is a bucket's name, a slash, and the name of an object or a prefix. With paths, all buckets share one set of
// bounded tables.
type path string

func pathOf(bucket, name string) path { return path(bucket + "/" + name) }

func (p path) key() object.Key {
	bucket, name, _ := strings.Cut(string(p), "/")
	return object.Key{Bucket: bucket, Name: name}
}

// folder returns the path up to its last slash.
func (p path) folder() path { return p[:strings.LastIndexByte(string(p), '/')+1] }

// parent returns the folder above a folder; "" for a bucket.
func (p path) parent() path { return p[:len(p)-1].folder() }

// scopes returns the folder of an object, and up to two above it. A reader of small folders shows its order only there.
func (p path) scopes() (all []path) {
	for folder := p.folder(); folder != "" && len(all) < 3; folder = folder.parent() {
		all = append(all, folder)
	}
	return all
}

func (p path) isBelow(folder path) bool { return strings.HasPrefix(string(p), string(folder)) }

// span is the bytes [From, To) of an object of Size bytes.
type span struct {
	Path           path
	From, To, Size int64
}

func (s *span) length() int64 { return s.To - s.From }
func (s *span) isWhole() bool { return s.length() == s.Size }

// source says what a read has cost at S3.
type source uint8

const (
	fromCache   source = iota // it has not waited for S3
	fromS3                    // it has sent a GET
	fromShared                // it has waited for the request of another read
	_                         // unused; the later numbers are on the wire
	revalidated               // it has sent a revalidation, and waited for it
)

// report is a client's finished read.
type report struct {
	span
	Source source
	Client string `json:",omitempty"`
	// IsDear says that the object's storage class charges for retrieval.
	IsDear bool `json:",omitempty"`
}

// outcome is what a guess has cost. A guess of cached bytes has no requests.
type outcome struct {
	span
	Requests, Bytes int64
	IsSkipped       bool // the owner had no room, so the guess may be made again
	IsShared        bool // a client had begun the fetch
	IsBilled        bool // the ledger has its requests as guesses
	IsLost          bool // nothing was stored
}

// message is the JSON that nodes post to each other.
type message struct {
	From     string
	Reports  []report  `json:",omitempty"`
	Outcomes []outcome `json:",omitempty"`
	Guesses  []span    `json:",omitempty"`
	Follow   []path    `json:",omitempty"` // folders and objects whose hits the planner needs
}

func (m *message) items() int {
	return len(m.Reports) + len(m.Outcomes) + len(m.Guesses) + len(m.Follow)
}
