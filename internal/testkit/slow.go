package testkit

import "testing"

// Slow marks a test that takes more than about four seconds, because of its size or because it waits in real time.
// make test skips it, and make test-slow runs it. So do go test without -short, make test-race and the planted bugs.
//
// Also call it for a test that is slow only under the race detector, if you cannot make the test smaller there. Add
// t.Parallel() if the test mostly waits.
//
// The call must be the first statement of a Test function, because .ci/slow finds the slow tests in the source.
func Slow(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("a slow test: make test-slow runs it")
	}
}
