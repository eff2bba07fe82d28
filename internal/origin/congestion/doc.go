// Package congestion decides how many concurrent requests a node sends to one S3. It works like TCP's congestion
// control: a window bounds the requests that wait for a response, and nodes that share a store converge on fair shares
// as TCP flows do.
//
// The package only computes decisions. It has no lock, no timer and no clock, and its caller keeps the queue of waiting
// requests.
//
// # The window
//
// The window grows in rounds while requests wait (growth.go). At first it doubles in each round. If the response time
// rises as the window grows, the store has reached its maximum throughput. The window's last growth is then undone,
// in proportion to the added delay.
//
// A reduction of the window is called a cut. Two signals cause a cut:
//
//   - More than about one request in twenty is refused or times out (window.go). The window then falls just below the
//     number of concurrent requests that the store has accepted. The window stays there for a while, and then grows in
//     steps that start small and double.
//   - All HEADs and GETs take twice as long as usual (delay.go). The window then falls to 50 or less, unless the store
//     processes more requests than that at once. The window grows again as long as its growth raises the throughput.
//
// Both signals can have causes other than load, and should then cost clients little. So a mix of slow and fast objects
// does not count as overload, and the delay that is measured with a small window becomes the new usual delay. A
// moderate failure rate that persists despite cuts is ignored (noise.go).
//
// A window smaller than one leaves gaps between requests. That suits a store that limits the request rate.
//
// # Prefixes
//
// S3 throttles each prefix separately, so each prefix with requests also has a window, which only refusals shrink. A
// refusal counts against the bucket's window only if the previous refusal was for another prefix (lane.go).
//
// # Writes, lists and optional work
//
// Writes are not limited until refusals have shrunk a window. If a store refuses only writes, the refusals shrink
// separate windows that do not apply to reads. A write or a list counts in a window for one second at most, so that
// slow ones do not block other requests. Optional work, for which no client waits, stops at the first refusal or rise
// in delay, and may use only half of a window that has shrunk. The parallel parts of large objects also stop when the
// store stalls (stall.go).
package congestion
