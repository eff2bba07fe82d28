package serve

import "time"

// Discard forgets the result of a read, so that a handler in Route.Variants can call the next one again, for another
// variant.
func (x *Exchange) Discard() {
	x.drop()
	x.Status, x.found, x.selection = 0, nil, selection{}
	x.Event.ReadFailed, x.Event.Answered = false, time.Time{}
	x.sharesContext = true
}
