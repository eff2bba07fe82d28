// Package structure checks the shape of the module's source, and the links of its documentation. The tests limit the
// direction of pointers between types, so that a part cannot reach the fields of its whole. The read path has further
// rules, for its shared requests and its durations. The linter checks the imports between folders.
package structure
