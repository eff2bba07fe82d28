package run

import (
	"context"

	"rookery/internal/serve/events"
)

// newStreams returns the clients' streams of the node's feed.
func (n *Node) newStreams() *events.Streams {
	return events.New(events.Options{
		Feed: n.feed, HasEvents: n.hasEvents, Metrics: n.metrics,
		MaxStreams: func() int { return n.current().cfg.Events.MaxStreams },
	})
}

// endStreamsOnClose must follow the start of the clients' listener, so that the streams end before it is shut down.
func (n *Node) endStreamsOnClose() {
	n.onClose("streams", func(context.Context) error { n.core.EndStreams(); return nil })
}
