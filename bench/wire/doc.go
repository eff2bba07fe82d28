// Package wire measures reads and uploads over a link with delay and loss, where TCP's windows decide the speed. Each
// row compares three ways side by side: a plain transfer, this build, and release 0.3.0. docs/dev/benchmarks.md has
// the method.
//
// A link is a TUN device with two addresses. Servers listen at the near one. The kernel hands the link each packet for
// the far one; the link delays it, swaps its addresses, and hands it back. So both ends are the kernel's own TCP, and
// no netem is needed.
//
// The benchmark runs in a network namespace of its own, so it needs Linux and root. The package compiles everywhere.
package wire
