// Package prewarm fills the cache before clients ask for the objects. A task has a list of objects,
// in a file, and reads each of them as a client would. So all rules of the cache apply: fresh objects
// cost no request to S3, purges win, and nothing is stored that must not be.
//
// Tasks yield to clients: they have limits of their own, and pause while clients need the node. The tasks
// of one token run one after the other, and those of several tokens share the node (turns.go, rates.go).
//
// A task pauses while the node uses more than half of its memory for fetches, or of its waiting reads. It keeps one
// request while half of the pool is in use. If slow reads hold all slots for a second, a token that has none gets one
// more.
//
// For warm_writes, a node warms four objects at a time. It gives up on one after two minutes if the node is still busy,
// or reads less than 2 MiB/s.
package prewarm
