//go:build !race

package inprocess

// coldBytes is the size of the object that many clients read at once.
const coldBytes = 64 * mib

// randomQueries is the number of queries of all clients together.
const randomQueries = 100_000

// mostMembers is the size to which a cluster of three nodes grows. Five of them vote.
const mostMembers = 9
