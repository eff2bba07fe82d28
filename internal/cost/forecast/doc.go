// Package forecast predicts how many reads a cache would miss if it were smaller or larger.
//
// A Forecast simulates one cache for each of Factors, with the reads of the real one. The simulated
// caches contain only hashes and sizes, and evict by the store's own policy (disk.go).
// If they take too much memory, they simulate a sample: half of all keys, then a
// quarter, and so on, with capacities that are smaller by the same factor. This is the method of
// SHARDS (Waldspurger et al., FAST 2015).
//
// A Forecast takes at most 16 MiB of memory. "go run ./bench ratio -what-if" compares its predictions with full
// simulations.
package forecast
