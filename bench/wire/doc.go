// Package wire measures reads and uploads over a link with delay and loss, where TCP's windows decide the speed. Each
// row compares three ways side by side: a plain transfer, this build, and release 0.3.0. docs/dev/benchmarks.md has
// the rows and their bars.
//
// A link is a TUN device with two addresses. Servers listen at the near one. The kernel hands the link each packet for
// the far one; the link delays it, swaps its addresses, and hands it back. So both ends are the kernel's own TCP, and
// no netem is needed.
//
// In each round, one client transfers 17 MiB in two objects in three ways: directly, through this build, and through
// 0.3.0. A small object and one round warm up the connections first. Losses are seeded, so each way loses the same data
// packets, counted from the round's start. The rows *-loss drop 0.1 % in each direction.
//
// A trial has five rounds, or three for large. It gives each way a new link and new nodes, because BBR remembers the
// shortest round trip. TCP has the machine's settings, plus tcp_no_metrics_save. With CUBIC, the rows with loss take
// much longer.
//
// A row adds trials for 10 s while the median's 95 % confidence interval allows both outcomes. One connection can stay
// slow by chance, so a row fails only after three trials, unless it stays below a quarter of its bar. A wrong byte, an
// unexpected Cache-Status or too few bytes on the link also fail the row.
//
// The benchmark runs in a network namespace of its own, so it needs Linux and root. The package compiles everywhere.
package wire
