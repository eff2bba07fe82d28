package prewarm

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
)

var errLost = errors.New("the node with the list of keys has failed before another one had copied it: " +
	"start the task again")

// obtainList makes the list, or copies it from the node that has made it. So all nodes have the same list,
// and S3 is asked for it once.
func (t *task) obtainList() (*list, error) {
	for {
		holder, maker := t.whoLists()
		switch {
		case holder != "":
			l, err := t.copyList(holder)
			if err == nil || t.ctx.Err() != nil {
				return l, err
			}
			t.log.Warn("copying the list for prewarming failed, and is tried again",
				"task", t.order.ID, "from", holder, "err", err)
		case t.order.Keys && maker != t.order.Node:
			return nil, errLost
		case maker == t.name:
			return t.makeList()
		}
		if err := pause.For(t.ctx, lookInterval); err != nil {
			return nil, err
		}
	}
}

// whoLists returns a node that has the list, if there is one, and the node that makes it: the one that got
// the request, or the first one if that has left the ring.
func (t *task) whoLists() (holder, maker string) {
	d := t.division()
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, node := range d.ring.Members() {
		if node != t.name && t.others[node].HasList {
			return node, ""
		}
	}
	if t.order.Node == t.name || d.ring.Has(t.order.Node) {
		return "", t.order.Node
	}
	i := slices.IndexFunc(d.ring.Members(), func(node string) bool { return !d.absent[node] })
	if i < 0 {
		return "", t.name
	}
	return "", d.ring.Members()[i]
}

func (t *task) path() string { return filepath.Join(t.dir, t.order.ID) }

func (t *task) copyList(from string) (*list, error) {
	t.mu.Lock()
	listed := t.others[from].Listed
	t.mu.Unlock()
	body, err := t.peers.List(t.ctx, from, t.order.ID)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	l, err := receiveList(t.path(), body, listed)
	if err == nil {
		t.setListed(listed)
	}
	return l, err
}

// receiveList stores the list of another node.
func receiveList(path string, body io.Reader, listed Listed) (*list, error) {
	to, err := os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	l := &list{path: path, Listed: listed}
	_, err = io.Copy(to, body)
	if err = errors.Join(err, to.Close()); err != nil {
		l.remove()
		return nil, err
	}
	return l, nil
}

// OpenList returns the list of a task for another node.
func (t *Tasks) OpenList(id string) (*os.File, error) {
	one := t.find(id)
	if one == nil || !one.record().HasList {
		return nil, os.ErrNotExist
	}
	return os.Open(one.path())
}

// makeList writes the names of the objects that the order selects to a file.
func (t *task) makeList() (*list, error) {
	w, err := createList(t.path())
	if err != nil {
		return nil, err
	}
	if t.order.Manifest != "" {
		return w.close(t.listManifest(w))
	}
	return w.close(t.listPrefix(w))
}

// listPrefix lists the objects with S3. It ends as soon as they do not fit into the cache.
func (t *task) listPrefix(w *listWriter) error {
	for token := ""; ; {
		objects, next, err := t.page(token)
		if err != nil {
			return err
		}
		for _, o := range objects {
			if err := t.add(w, o); err != nil {
				return err
			}
		}
		if token = next; token == "" {
			return nil
		}
	}
}

func (t *task) page(token string) (objects []object.Listed, next string, err error) {
	err = t.try(func() error {
		objects, next, err = t.node.List(t.ctx, &t.order, token)
		return err
	})
	return objects, next, err
}

// add adds an object to the list, unless the list is too large then.
func (t *task) add(w *listWriter, o object.Listed) error {
	if err := w.add(o); err != nil {
		return err
	}
	if most := t.node.DiskBytes(); w.Bytes > most && !t.order.OnlyCheck {
		return fmt.Errorf("the objects do not fit into the cache: the first %d have %d bytes, "+
			"and the disks of all nodes have %d (cache.disk); choose a longer prefix or fewer keys",
			w.Objects, w.Bytes, most)
	}
	t.setListed(w.Listed)
	return nil
}

func (t *task) setListed(l Listed) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.listed = l
}
