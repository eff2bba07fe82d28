package admin

import (
	"errors"
	"net/http"
	"time"
)

// Reloaded is the answer of POST /admin/reload.
type Reloaded struct {
	// Generation counts the configurations that the node has used, from 1.
	Generation uint64 `json:"generation"`
	// Changed lists the keys with new values, without the values.
	Changed []string `json:"changed"`
}

// LastReload is the result of a node's last reload.
type LastReload struct {
	At time.Time `json:"at"`
	// Refused is the reason if the reload failed and the old configuration stayed in use.
	Refused string `json:"refused,omitempty"`
}

// reload answers POST /admin/reload: 200 when the new configuration is in use, 422 when it is
// invalid and the old one stays.
func (h *handler) reload(w http.ResponseWriter, r *http.Request) {
	if err := errors.Join(noQuery(r), noBody(r)); err != nil {
		badRequest(w, err)
		return
	}
	if h.Reload == nil {
		refuse(w, http.StatusServiceUnavailable, codeUnavailable, "this node has no configuration file to reload")
		return
	}
	done, err := h.Reload(r.Context())
	if err != nil {
		writeError(w, http.StatusUnprocessableEntity, codeRefused, err.Error())
		return
	}
	done.Changed = listed(done.Changed)
	writeJSON(w, http.StatusOK, done)
}
