// Package scale simulates clusters that are too large to run for real. For 10, 100 and 1,000 nodes it measures how
// evenly the ring spreads keys, how many keys move when nodes join, leave and fail, what a change of the ring
// costs, and how long the nodes take to agree on it.
//
// It uses no sockets. The real code of ring, cluster and memberlist runs over a network in memory, with a fake
// clock (testing/synctest). The package therefore has only tests. Every test run simulates a small cluster; `make
// bench-scale` prints the figures below.
//
// Only three or four nodes are ready, because the number of owners does not affect gossip.
//
// # Figures
//
// `make bench-scale` simulates 4,000,000 keys, and a lossless network with 0.5 ms of delay. On two processors, 1,000
// nodes take 12 minutes and 7 GB; SIZES=10,100 leaves them out.
//
//	figure                                                  10 nodes   100  1,000
//	keys of the fullest node, over the average                  1.14  1.28   1.52
//	keys of the emptiest node                                   0.86  0.66      0
//	seconds until all agree that a node has joined or left       0.4   1.0      -
//	the same for a killed node                                    20    29      -
//
// A failed node is suspected for at least six probe intervals of 2 s. memberlist's own timing detects a failure in 5 s,
// but marks busy nodes as failed.
//
// # What limits a cluster's size
//
//   - The leader does nearly all of a write's work (see the figures in bench/fleet). With 1,000 nodes and many writes,
//     Raft would have to run among the voters only.
//   - The ring's 4,093 partitions suit about 100 nodes. Changing that constant in ring/scheme.go makes the cluster
//     refill its caches.
//   - Starting 1,000 nodes at once is expensive, because each node sorts all members again for each new one.
package scale
