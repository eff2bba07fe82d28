// Package variants makes variants: objects that are derived from another one, such as a resized picture. Readers that
// have read the same version of a source (source.go) share one job (job.go). The variant's info follows from the
// source's (info.go). See docs/dev/derive.md.
//
// The package does not store variants, and does not decide whether a stored one is fresh. Package node does both, by
// the rules for any object.
package variants
