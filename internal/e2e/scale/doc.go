// Package scale simulates clusters that are too large to run for real. For 10, 100 and 1,000 nodes it measures how
// evenly the ring spreads keys, how many keys move when nodes join, leave and fail, what a change of the ring
// costs, and how long the nodes take to agree on it.
//
// It uses no sockets. The real code of ring, cluster and memberlist runs over a network in memory, with a fake
// clock (testing/synctest). The package therefore has only tests. Every test run simulates a small cluster; `make
// bench-scale` prints the tables of docs/dev/benchmarks.md, "Many nodes".
//
// Only three or four nodes are ready, because the number of owners does not affect gossip.
package scale
