// Package events tests streams of events with real processes and other projects' clients: mc, Chromium and npm's ws.
// make test-events runs it.
//
// Twenty writers make 10,000 writes (-writes) through three nodes: nine versions of each object, and a DELETE. They
// read each version, so the cache always has one to replace, and repeat a write that fails. First the streams' node is
// killed, and later the leader. Each returns after a tenth of the writes.
//
// Chromium's EventSource and WebSocket, and ws, connect through a balancer. They move to the leader, and then to the
// node that has returned. Three more clients each stay with one node. All six must have an event for every write, the
// same messages in the same order, and no reset. The test reads each event's object as soon as a client reports it.
//
// Two more tests run mc watch with a filter and keys that need escapes, and the page of docs/features/events.md across
// a 502.
package events
