// Package codec turns image files into pixels and back. It runs in workers,
// on files that probe has accepted, and writes no metadata.
//
// Package fastjpeg decodes the usual JPEG files, and imaging/jpeg decodes the others at full size, also after any error
// of fastjpeg. libwebp decodes lossy WebP, x/image/vp8l lossless WebP, libavif an AVIF's primary image, x/image/tiff
// a TIFF's first page, and image/png each frame of a PNG. This package reads and writes GIF itself, one frame at a
// time. Only PNG has checksums: in the other formats, a changed bit that still decodes goes unnoticed.
//
// The decoders refuse flaws that browsers ignore, so they get a repaired file. No repair makes up a pixel.
//
// The package works around these faults of its modules, and its tests cover each:
//
//   - imaging/jpeg miscounts restart intervals in progressive files with subsampling, so fastjpeg must read those.
//   - The WebP module returns limited-range planes in a type that Go converts as full range, and it subsamples lossless
//     images.
//   - The WebP and AVIF encoders ignore the stride. WebP takes straight alpha, and AVIF premultiplied.
//   - The AVIF module returns an empty picture and no error for a damaged bitstream. Only the missing duration shows
//     the damage.
//
// Other properties of the modules matter too:
//
//   - libavif's WebAssembly takes seconds to compile in each process. Without the build tag nodynamic, the binary is
//     not static.
//   - The root package of kovidgoyal/imaging can start ImageMagick, so do not import it.
//   - The scalers of x/image are too slow for photos. TIFFs with separate planes or reversed bits need libvips.
//   - gen2brain/jpegn is not used, because it accepts damaged files, refuses some valid ones, and takes three times as
//     long as fastjpeg.
package codec
