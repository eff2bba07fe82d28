package gateway

// WaitingForClients returns how many answers wait for slow clients.
func (c *Core) WaitingForClients() int { return c.inner.SlowReaders().Len() }

// FirstIdle is the time after which a Front checks an idle connection.
const FirstIdle = firstIdle
