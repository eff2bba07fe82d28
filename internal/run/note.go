package run

import (
	"context"
	"encoding/json"
	"time"

	"rookery/store"
)

// noteWait limits the wait for a store whose disk fails.
const noteWait = time.Second

// note is one small value in the store's durable data, as JSON. Safe for concurrent use.
type note struct {
	disk *store.Store
	name string
}

func (n note) open() (*store.Durable, error) {
	ctx, cancel := context.WithTimeout(context.Background(), noteWait)
	defer cancel()
	return n.disk.Durable(ctx, n.name)
}

// Load leaves v unchanged if nothing is stored.
func (n note) Load(v any) error {
	d, err := n.open()
	if err != nil {
		return err
	}
	text, err := d.Get(nil)
	if text == nil {
		return err
	}
	return json.Unmarshal(text, v)
}

// Save returns when v is on the disk.
func (n note) Save(v any) error {
	d, err := n.open()
	if err != nil {
		return err
	}
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return d.Write(nil, [][2][]byte{{nil, text}})
}
