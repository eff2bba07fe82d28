//go:build race

package purgesim

// short is the number of operations in an ordinary test run.
const short = 3000
