package prewarm

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
)

// zoneHost runs tasks in this node's zone for a node of another zone.
type zoneHost struct{ tasks *Tasks }

// receive starts the task that Zones.send has sent.
func (h zoneHost) receive(body io.Reader) (err error) {
	var o zoneOrder
	in := json.NewDecoder(body)
	if err := in.Decode(&o); err != nil || !o.Order.isValid() {
		return cmp.Or(err, errors.New("the order is invalid"))
	}
	if h.tasks.find(o.Order.ID) != nil { // another node of this zone has started it, but has not responded
		return nil
	}
	var l *list
	if err = os.MkdirAll(h.tasks.dir, 0o700); err == nil && o.Order.Keys {
		l, err = receiveList(filepath.Join(h.tasks.dir, o.Order.ID), io.MultiReader(in.Buffered(), body), o.Listed)
	}
	if err == nil {
		_, err = h.tasks.start(o.Order, l)
	}
	return err
}

// byID returns those of some tasks that this node has.
func (h zoneHost) byID(ids []string) map[string]Task {
	found := map[string]Task{}
	for _, id := range ids {
		if v, ok := h.tasks.Get(id); ok {
			found[id] = v
		}
	}
	return found
}
