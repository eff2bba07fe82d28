// Package events tests streams of events with real processes and other projects' clients: mc, Chromium and npm's ws.
// make test-events runs it.
package events
