//go:build !race

package purgesim

// short is how many operations a run of all tests has time for.
const short = 20_000
