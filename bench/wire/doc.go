// Package wire measures reads and uploads over a link with delay and loss, where TCP's windows decide the speed. Each
// row compares three ways side by side: a plain transfer, this build, and the previous release.
//
// A link is a TUN device with two addresses. Servers listen at the near one. The kernel hands the link each packet for
// the far one; the link delays it, swaps its addresses, and hands it back. So both ends are the kernel's own TCP, and
// no netem is needed.
//
// In each round, one client transfers 17 MiB in two objects in three ways: directly, through this build, and through
// the release. A small object and one round warm up the connections first. Losses are seeded, so each way loses the
// same data packets, counted from the round's start. The rows *-loss drop 0.1 % in each direction.
//
// A trial has five rounds, or three for large. It gives each way a new link and new nodes, because BBR remembers the
// shortest round trip. TCP has the machine's settings, plus tcp_no_metrics_save. With CUBIC, the rows with loss take
// much longer.
//
// A row adds trials for 10 s while the median's 95 % confidence interval allows both outcomes. One connection can stay
// slow by chance, so a row fails only after three trials, unless it stays below a quarter of its bar. A wrong byte, an
// unexpected Cache-Status or too few bytes on the link also fail the row.
//
// `make bench-wire` takes 5 minutes. It runs in a network namespace of its own, so it needs Linux, root, /dev/net/tun
// and iproute2. The package compiles everywhere.
//
// # Rows
//
// A link has a round trip of 30 ms and packets of 1,500 bytes, unless the row says otherwise, as "cold-2ms-9001" does.
// With 10 and 50 ms the bar is 0.8 of a direct transfer's speed, and otherwise the release's speed. A median within 5 %
// of its bar passes.
//
//   - "cold-*", "tls", "large", "upload": misses; misses with TLS; a miss of 192 MiB; PUTs. The link is between the
//     node and S3.
//   - "hop-*", "clear", "unchecked": hits through another node, with "cluster.copies: 0": encrypted, in clear, and
//     without checksums. The link is between two nodes.
//   - "small": 4,000 hits of 8 KiB, 32 at a time, with 2 ms and 0.1 % loss. The figure is their p99. The link is
//     between two nodes.
//   - "client": hits at a single node. The link is between the client and the node.
//
// Nodes stop sending small reads in batches while their link loses packets, which the row "small" checks.
//
// Loopback hides a TCP window that is too small, which is why this benchmark emulates links. Their bandwidth is
// unlimited.
package wire
