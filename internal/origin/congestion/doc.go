// Package congestion decides how many requests one S3 gets at once. It works like TCP's congestion control: a window
// bounds the requests that wait for a response, and several nodes that share a store converge as flows do.
//
// The package is pure. It has no lock, no timer and no clock, and its caller owns the queue.
//
// # The window
//
// The window grows in rounds while requests wait (growth.go). It doubles at first, and gives back as much of a step as
// the delay has grown with it, because the store's answers per second have then not risen.
//
// Two signals shrink it:
//
//   - Refusals and timeouts exceed about one in twenty (window.go). The window then falls just below the number of
//     requests that the store has accepted. It rests there, and then grows in small steps that double.
//   - All HEADs and GETs take twice as long as usual (delay.go). The window then falls to 50 or less, unless the
//     store works on more at once, and grows again as far as that helps.
//
// Both signals can have a cause other than the load, and must then cost clients little. Slow objects beside fast ones
// are no overload, and the delay of a small window becomes the usual one. A mild share of failures that cuts do not end
// is ignored (noise.go).
//
// A window below one spaces its requests. That matches a store that limits the rate.
//
// # Prefixes
//
// S3 limits each prefix by itself, so each prefix with requests has a window too, which only refusals shrink. A refusal
// counts for the bucket only if the one before was for another prefix (lane.go).
//
// # Writes, lists and optional work
//
// Writes pass freely until refusals have shrunk a window. While a store refuses
// only writes, those shrink windows of their own, which reads do not pass. A write or a list counts for one second at
// most, so slow ones block nobody. Work that nobody waits for stops at the first refusal or delay, and gets half of a
// window that has shrunk. The parts of large objects also stop when the store stalls (stall.go).
package congestion
