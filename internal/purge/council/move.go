package council

import "errors"

// move makes the node leave its council and join another. The argument from is the id of the node's current council;
// move fails if the node is in a different one. The argument to describes the new council. move is the only way to
// change councils, and a node never returns to a council that it has left.
func (c *Council) move(from [16]byte, to membership, found bool) error {
	c.moving <- struct{}{}
	defer func() { <-c.moving }()
	own, err := c.stopReplica(from)
	if err != nil {
		return err
	}
	if to.council != own.council { // if the council stays the same, only the replica has to be started
		if err := saveMembership(c.o.Disk, to, found); err != nil {
			return errors.Join(err, c.startReplica(own))
		}
	}
	return c.startReplica(to)
}

// stopReplica stops this node's replica. The argument from is the id of the council that the caller expects the node to
// be in; stopReplica fails if the node is in a different one. The caller holds the lock c.moving.
func (c *Council) stopReplica(from [16]byte) (own membership, err error) {
	c.mu.Lock()
	old, own := c.replica, c.own
	if c.shut || own.council != from {
		defer c.mu.Unlock()
		if c.shut {
			return own, errClosed
		}
		return own, errOtherCouncil
	}
	c.replica = nil
	c.mu.Unlock()
	if old != nil {
		old.close()
	}
	c.pool.drop()
	return own, nil
}

// startReplica starts this node's replica of a council that is saved on the disk. The caller holds the lock c.moving.
func (c *Council) startReplica(a membership) error {
	if a.council == ([16]byte{}) {
		return nil
	}
	s, err := c.newReplica(a)
	c.mu.Lock()
	c.own, c.replica = a, s
	c.mu.Unlock()
	c.ledAt.Store(new(c.o.Now()))
	if err != nil {
		return err
	}
	c.o.Announce(a.council, c.id)
	return nil
}
