//go:build race

package inprocess

// coldBytes is smaller here, because the race detector checks every byte that is copied.
const coldBytes = 4 * mib

// randomQueries is the number of queries of all clients together.
const randomQueries = 3_200

// mostMembers is smaller here, because nine nodes with the race detector miss their deadlines on two cores.
const mostMembers = 6
