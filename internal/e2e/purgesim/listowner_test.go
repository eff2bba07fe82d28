package purgesim

import (
	"context"

	"rookery/internal/object"
)

// OpenList implements node.ListOwners.
func (p *peers) OpenList(ctx context.Context, name string, q object.Query, onlyIfCached bool) (*object.Result, error) {
	other := p.world.hosts[name]
	a, _, err := p.exchange(ctx, other, func(i *instance) (*object.Result, error) { return i.node.OpenOwnList(ctx, q, onlyIfCached) })
	if err == nil {
		a.Info.Validated = p.own.Now().Add(a.Info.Validated.Sub(other.Now()))
	}
	return a, err
}
