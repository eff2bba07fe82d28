package audit

import (
	"bytes"
	"encoding/json"
	"net/http"
	"strings"
	"time"
	"unicode/utf8"
)

// The events.
const (
	Denied = "denied" // a refused request
	Read   = "read"   // a successful read of a bucket with auditing enabled
	Write  = "write"  // a successful request that changes a bucket
	Admin  = "admin"  // a request of an operator, successful or refused

	Session = "session" // a token or an access key got a session
)

// Entry is one line of the log. Fields that do not apply are left out.
type Entry struct {
	Time      time.Time `json:"time"` // when the request ended or was refused
	Event     string    `json:"event"`
	Node      string    `json:"node"`
	RequestID string    `json:"request_id,omitempty"`
	Remote    string    `json:"remote"` // the client's address
	Method    string    `json:"method"`

	Bucket  string `json:"bucket,omitempty"`
	Action  string `json:"action,omitempty"` // read, list, buckets, write or delete
	Key     string `json:"key,omitempty"`    // for a list its prefix
	Version string `json:"version,omitempty"`

	Scheme  string `json:"scheme,omitempty"` // how the subject was authenticated
	Issuer  string `json:"issuer,omitempty"`
	Subject string `json:"subject,omitempty"`
	Session string `json:"session,omitempty"` // the name of a session from AssumeRole
	Reason  string `json:"reason,omitempty"`  // why it was refused, as in rookery_denied_total

	Path   string `json:"path,omitempty"`  // of a request without a bucket, without the query
	Token  string `json:"token,omitempty"` // fingerprint of a valid token; otherwise "refused" or "none"
	Status int    `json:"status,omitempty"`
	Bytes  int64  `json:"bytes,omitempty"`
}

// The values of Entry.Token for a request without a valid token.
const (
	TokenNone    = "none"
	TokenRefused = "refused"
)

// isRefusal reports whether the node or S3 has refused the request. Strangers can cause any number of such entries.
func (e *Entry) isRefusal() bool {
	lacksToken := e.Token == TokenNone || e.Token == TokenRefused
	return e.Event == Denied || lacksToken || e.Status == http.StatusUnauthorized || e.Status == http.StatusForbidden
}

// maxFieldBytes is the length at which texts are cut.
const maxFieldBytes = 2048

// line returns the entry as JSON, with a newline.
func (e *Entry) line() []byte {
	cut := *e
	for _, text := range []*string{
		&cut.RequestID, &cut.Remote, &cut.Method, &cut.Bucket, &cut.Key, &cut.Version,
		&cut.Scheme, &cut.Issuer, &cut.Subject, &cut.Session, &cut.Reason, &cut.Path,
	} {
		if len(*text) > maxFieldBytes {
			*text = strings.ToValidUTF8((*text)[:maxFieldBytes], "") + string(utf8.RuneError)
		}
	}
	var b bytes.Buffer
	to := json.NewEncoder(&b)
	to.SetEscapeHTML(false)
	_ = to.Encode(&cut) // cannot fail for strings, numbers and a time
	return b.Bytes()
}
