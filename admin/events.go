package admin

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"rookery/internal/object"
	"rookery/internal/purge"
)

const (
	eventsPath = "/admin/events/s3"
	// maxRecords bounds the events of one request.
	maxRecords = 1000
)

// Events is the answer of POST /admin/events/s3: the number of records by outcome.
type Events struct {
	Records    int      `json:"records"`
	Purged     int      `json:"purged"`
	Duplicates int      `json:"duplicates"` // received before, with the same bytes
	Ignored    int      `json:"ignored"`    // of a kind that changes no object, or of a bucket that is not configured
	IDs        []string `json:"ids"`        // of the purges, for GET /admin/cache/purges/{id}; they may include events of other requests
}

// events answers POST /admin/events/s3. The answer is 200 only after the purges are
// committed or durably queued, so no event is lost if its sender retries until then. A
// record that cannot be parsed does not stop the others.
func (h *handler) events(w http.ResponseWriter, r *http.Request) {
	body, err := readBody(w, r)
	var records []json.RawMessage
	if err == nil {
		records, err = h.openEnvelope(body)
	}
	if err != nil {
		badRequest(w, err)
		return
	}
	b := h.newBatch(records)
	ids, err := h.purgeBatch(r, &b)
	switch {
	case err != nil:
		h.Log.Warn("purge for S3 events failed; the sender should retry", "records", len(records), "err", err)
		refuse(w, http.StatusServiceUnavailable, codeUnavailable,
			"the purges could not be saved, send the events again: "+err.Error())
	case b.malformed != nil:
		badRequest(w, fmt.Errorf("%w; the other records were processed", b.malformed))
	default:
		writeJSON(w, http.StatusOK, Events{
			Records: len(records), Purged: b.purged, Duplicates: b.duplicates, Ignored: b.ignored, IDs: listed(ids),
		})
	}
}

// openEnvelope returns the records of a message from S3 or MinIO, directly or in an envelope
// of SNS, or the single event of EventBridge. Test messages of S3 and confirmations of SNS
// have no records.
func (h *handler) openEnvelope(body []byte) ([]json.RawMessage, error) {
	m, err := parseMessage(body)
	if err != nil {
		return nil, err
	}
	switch m.Type {
	case "Notification":
		body = []byte(m.Message)
		if m, err = parseMessage(body); err != nil {
			return nil, fmt.Errorf("parse the Message of SNS: %w", err)
		}
	case "SubscriptionConfirmation", "UnsubscribeConfirmation":
		// The node never fetches the URL: a sender of events must not be able to choose where
		// the node sends requests.
		h.Log.Info("SNS requests a confirmation: open SubscribeURL to confirm", "type", m.Type,
			"topic", clip(m.TopicArn), "SubscribeURL", clip(m.SubscribeURL))
		return nil, nil
	}
	switch {
	case m.Event == "s3:TestEvent":
		h.Log.Info("received a test event from S3", "bucket", clip(m.Bucket))
		return nil, nil
	case m.DetailType != "":
		return []json.RawMessage{body}, nil
	case m.Records == nil:
		return nil, errors.New("the message has no Records: it is not an S3 event")
	case len(m.Records) > maxRecords:
		return nil, fmt.Errorf("%d records: send at most %d at once", len(m.Records), maxRecords)
	}
	return m.Records, nil
}

// clip bounds the length of a received text in the log.
func clip(s string) string { return s[:min(len(s), 2048)] }

// batch has the purges for the records of one message, and the number of records by outcome.
type batch struct {
	scopes     []purge.Scope
	marks      []eventMark // of the events behind the scopes
	purged     int
	duplicates int
	ignored    int
	malformed  error // of the first record that could not be parsed
}

// newBatch classifies the records. A duplicate is a record whose purge is already committed
// or queued. The sequencer does not matter: events may arrive out of order, and senders
// count different things in it (MinIO puts the object's time there).
func (h *handler) newBatch(records []json.RawMessage) batch {
	var b batch
	here := make(map[eventMark]bool, len(records))
	covered := make(map[purge.Scope]bool, len(records))
	views := h.Settings().views
	for i, raw := range records {
		e, err := parseEvent(raw)
		shown := views.Shown(e.bucket, e.name)
		switch {
		case err != nil:
			h.met.malformed.Inc()
			if b.malformed == nil {
				b.malformed = fmt.Errorf("record %d: %w", i, err)
			}
		case !e.changes || len(shown) == 0:
			b.ignored++
		case e.exact && (here[e.mark] || h.seen.has(e.mark)):
			b.duplicates++
		default:
			b.purged++
			here[e.mark] = true
			b.add(e, shown, covered)
		}
	}
	return b
}

// add puts an event's object into the batch, under its names in all buckets that show it.
func (b *batch) add(e event, shown []object.Key, covered map[purge.Scope]bool) {
	if e.exact {
		b.marks = append(b.marks, e.mark)
	}
	for _, key := range shown {
		s := purge.Scope{Kind: purge.Object, Bucket: key.Bucket, Name: key.Name}
		if !covered[s] {
			covered[s] = true
			b.scopes = append(b.scopes, s)
		}
	}
}

// purgeBatch sends the batch to the council. Only then it marks the events as seen.
func (h *handler) purgeBatch(r *http.Request, b *batch) (ids []string, err error) {
	if len(b.scopes) > 0 {
		if ids, err = h.gatherer.purge(r.Context(), b.scopes); err != nil {
			return nil, err
		}
	}
	h.seen.add(b.marks)
	h.met.purged.Add(b.purged)
	h.met.duplicates.Add(b.duplicates)
	h.met.ignored.Add(b.ignored)
	return ids, nil
}
