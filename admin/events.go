package admin

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"

	"rookery/internal/purge/s3event"
)

const eventsPath = "/admin/events/s3"

// Events is the answer of POST /admin/events/s3: the number of records by outcome.
type Events struct {
	Records    int      `json:"records"`
	Purged     int      `json:"purged"`
	Duplicates int      `json:"duplicates"` // received before, with the same bytes
	Ignored    int      `json:"ignored"`    // of a kind that changes no object, or of no bucket that is configured for the token
	IDs        []string `json:"ids"`        // of the purges, for GET /admin/cache/purges/{id}; they may include events of other requests
}

// events answers POST /admin/events/s3. The answer is 200 only after the purges are
// committed or durably queued, so no event is lost if its sender retries until then. A
// record that cannot be parsed does not stop the others.
func (h *handler) events(w http.ResponseWriter, r *http.Request) {
	body, err := readBody(w, r)
	var records []json.RawMessage
	if err == nil {
		records, err = s3event.Records(body, h.Log)
	}
	if err != nil {
		badRequest(w, err)
		return
	}
	s := h.Settings()
	buckets := s3event.Buckets{
		Views: s.views, Places: s.stores, IsForeign: func(bucket string) bool { return isForeign(r.Context(), bucket) },
	}
	b := h.webhook.NewBatch(buckets, cmp.Or(r.URL.Query().Get("endpoint"), s.webhookEndpoint))
	unreadable := b.Add(records)
	ids, err := h.purgeBatch(r, b)
	switch {
	case err != nil:
		h.Log.Warn("purge for S3 events failed; the sender should retry", "records", len(records), "err", err)
		refuse(w, http.StatusServiceUnavailable, codeUnavailable,
			"the purges could not be saved, send the events again: "+err.Error())
	case unreadable != nil:
		badRequest(w, fmt.Errorf("%w; the other records were processed", unreadable))
	default:
		writeJSON(w, http.StatusOK, Events{
			Records: len(records), Purged: b.Purged, Duplicates: b.Duplicates, Ignored: b.Ignored, IDs: listed(ids),
		})
	}
}

// purgeBatch sends the batch to the council. Only then it marks the events as seen.
func (h *handler) purgeBatch(r *http.Request, b *s3event.Batch) (ids []string, err error) {
	if len(b.Purges) > 0 {
		if ids, err = h.gatherer.purge(r.Context(), b.Purges); err != nil {
			return nil, err
		}
	}
	b.Stored()
	return ids, nil
}
