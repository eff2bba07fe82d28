// Package imagesets reads public sets of test images through a node, and compares the answers with
// what each set expects. The sets are not part of the project. `make test-image-sets` runs it.
package imagesets
