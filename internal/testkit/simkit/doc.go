// Package simkit has the machines of a simulated cluster: their clocks, their disks, the network between them, and
// the real council on that network. Everything is in memory, and must be used within one testing/synctest bubble.
// The suites in internal/e2e/purgesim and internal/e2e/sim decide what runs on the machines, and which faults occur.
//
// A goroutine that waits for a mutex stops the bubble's clock. So no code may hold a mutex that others need while it
// waits for this package.
package simkit
