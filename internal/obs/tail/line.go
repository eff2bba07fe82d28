package tail

import (
	"strings"
	"time"
)

// maxTextBytes limits each text of a line that is kept.
const maxTextBytes = 1024

// Line describes a finished request. Its fields are those of the access log.
type Line struct {
	Time      time.Time `json:"time"` // of the request's end
	Node      string    `json:"node"`
	RequestID string    `json:"request_id"`
	Method    string    `json:"method"`
	Bucket    string    `json:"bucket"`
	Key       string    `json:"key"`
	IsList    bool      `json:"list,omitempty"` // Key is then its prefix
	Path      string    `json:"path,omitempty"` // only without a bucket
	Range     string    `json:"range,omitempty"`
	Remote    string    `json:"remote"`
	Client    string    `json:"client"`
	Issuer    string    `json:"issuer,omitempty"`
	Session   string    `json:"session,omitempty"` // the name of a session from AssumeRole
	Status    int       `json:"status"`
	Bytes     int64     `json:"bytes"`
	Source    string    `json:"source"`
	Outcome   string    `json:"outcome"`
	Owner     string    `json:"owner,omitempty"`
	NeededS3  bool      `json:"needed_s3"`
	Reason    string    `json:"reason"`
	Error     string    `json:"error,omitempty"`
	S3Error   string    `json:"s3_error,omitempty"`

	Duration float64 `json:"duration_ms"`
	Phases
}

// Phases divides the duration of a request, in milliseconds. All are 0 if the request began before the watch.
type Phases struct {
	Auth   float64 `json:"auth_ms"`
	Lookup float64 `json:"lookup_ms"`
	Slot   float64 `json:"place_ms"`
	Peer   float64 `json:"peer_ms"`
	S3     float64 `json:"s3_ms"`
	Body   float64 `json:"body_ms"`
	Send   float64 `json:"send_ms"`
}

// Each calls use for each phase, in their order.
func (p *Phases) Each(use func(name string, milliseconds float64)) {
	use("auth", p.Auth)
	use("lookup", p.Lookup)
	use("place", p.Slot)
	use("peer", p.Peer)
	use("s3", p.S3)
	use("body", p.Body)
	use("send", p.Send)
}

// clone copies the line's texts, because substrings would keep the whole request header in memory.
func (l *Line) clone() Line {
	c := *l
	texts := []*string{&c.RequestID, &c.Method, &c.Bucket, &c.Key, &c.Path, &c.Range, &c.Remote, &c.Client, &c.Session}
	for _, text := range texts {
		*text = strings.Clone((*text)[:min(len(*text), maxTextBytes)])
	}
	return c
}
