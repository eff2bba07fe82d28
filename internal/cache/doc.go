// Package cache has the small bounded caches of the other packages, as typed wrappers of libraries.
//
//   - [Loading] is for entries that may be dropped at any time.
//   - [LRU] is for entries that must stay until they are the least recently used.
//   - [Flights] only coalesces concurrent work, and keeps no result.
//
// Objects are not cached here: they belong to the store.
package cache
