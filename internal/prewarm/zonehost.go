package prewarm

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"slices"
)

// zoneHost runs and shows tasks for a node that takes no part in them.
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

// views returns the tasks that a query names by their ids, and with "started" those that this node has started.
func (h zoneHost) views(query url.Values) map[string]Task {
	found := map[string]Task{}
	for _, v := range h.tasks.All() {
		if slices.Contains(query["id"], v.ID) || query.Has("started") && v.Node == h.tasks.name {
			found[v.ID] = v
		}
	}
	return found
}
