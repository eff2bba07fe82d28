// Package imageaccess tests over HTTP who gets which images: the rules on parameters, the limits, and every way to the
// pixels of an object with a watermark. Each test has one whole node, with real workers.
package imageaccess
