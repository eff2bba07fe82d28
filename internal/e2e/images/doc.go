// Package images checks images and compression through nodes and workers in processes of their own.
//
// The package has only tests. `make test-images` runs them. Otherwise they are skipped and say why.
package images
