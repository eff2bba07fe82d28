package peerop

// Subject implements Operation.
func (r Read) Subject() Subject {
	return Subject{Key: r.Key, Offset: r.Range.First, Mark: r.PurgeMark, PassedOver: r.PassedOver}
}

// Subject implements Operation.
func (o Offer) Subject() Subject {
	return Subject{Key: o.Key, Offset: o.Bytes.First, PassedOver: o.PassedOver}
}

// Subject implements Operation.
func (m MakeAhead) Subject() Subject { return Subject{Key: m.Key, PassedOver: m.PassedOver} }

// Subject implements Operation for the operations that embed a Part.
func (p Part) Subject() Subject {
	return Subject{Key: p.Key, Offset: p.Bytes.First, Mark: p.Mark, PassedOver: p.PassedOver}
}

// WithPassedOver implements Operation.
func (r Read) WithPassedOver() Operation {
	marked := *r.ReadRequest
	marked.PassedOver = true
	return Read{&marked}
}

// WithPassedOver implements Operation.
func (o Offer) WithPassedOver() Operation {
	o.PassedOver = true
	return o
}

// WithPassedOver implements Operation.
func (f FetchAhead) WithPassedOver() Operation {
	f.PassedOver = true
	return f
}

// WithPassedOver implements Operation.
func (m MakeAhead) WithPassedOver() Operation {
	m.PassedOver = true
	return m
}

// WithPassedOver implements Operation.
func (c Confirmation) WithPassedOver() Operation {
	c.PassedOver = true
	return c
}

// WithPassedOver implements Operation.
func (r Release) WithPassedOver() Operation {
	r.PassedOver = true
	return r
}

// WithPassedOver implements Operation.
func (q Question) WithPassedOver() Operation {
	q.PassedOver = true
	return q
}
