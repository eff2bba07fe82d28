// Package icc converts decoded images to sRGB. It turns each profile into tables once, and remembers the tables of
// the last few profiles.
//
// Like a browser, it uses the perceptual intent, and ignores a profile that is damaged or made for another colour
// space. Its functions are safe for concurrent use.
//
// It also ignores a profile of more than 4 MiB, or with a curve of more than 4,096 points. For a profile with a matrix,
// results are within one level of Little CMS. A profile with tables is sampled in a grid of 33³ colours, or 17⁴ for
// CMYK. Those results are within one level on average, and up to about 30 levels off at the edge of sRGB's gamut.
//
// The library that reads the profiles is too slow for each pixel, so it only fills the tables. It allocates what a
// profile claims, and can panic.
package icc
