// Package image serves images as variants. Its handler turns a request into a variant's description, and applies the
// bucket's rules on which clients may request which variants. Its maker turns a description into a job for a worker,
// after it has checked the source against the limits. It imports no decoder: pixels stay in the workers.
//
// # Rules that keep hits cheap, and originals private
//
//   - If the result is the source itself, the handler asks the guard and the hooks whether the client may read the
//     object without parameters. A client that may not gets the strict description, which fails for a raster image that
//     cannot be read. Hits of real variants pay nothing for this check.
//   - The owner counts max_variants for each ETag of a source, in memory, for 24 hours. Presets and signed requests are
//     not counted, so a client that uses up a source's variants cannot block the site's own images.
//   - The client's node counts new_variants, because the refusal has to come before the job.
//   - The maker reads the source to its end before the job, which opens it again from the cache. So a waiting job holds
//     no bytes, and a worker never waits for S3. A source that may not be cached costs two GETs.
//   - The info of an image describes the bytes that the same request would get without it. Its handler comes after all
//     that permit and choose variants, and has no rule of its own.
//
// # Engines
//
// The node parses the query (spec) and checks the file's structure (probe). A worker runs the job with goengine or
// vipsengine, which both pass the suite enginetest.Run. Raise spec.GoVersion or spec.VipsVersion with every change to
// an engine's output.
//
// If a worker exceeds the estimate Job.Memory, the maker runs the job once more with Job.MostMemory or the whole
// budget. If a job for fmt=auto does not fit, the maker plans again without WebP and AVIF. Nodes with different
// derive.memory may therefore choose different formats.
//
// # Sources and metadata
//
// Harmless flaws of a source are ignored, as in browsers: a missing end marker, a wrong checksum on a profile or a
// comment, and extra rows. The source itself is sent if nothing has to change and it has no metadata. With fmt=auto, a
// PNG or GIF that only needs its metadata removed keeps its format if conversion would more than double its size.
//
// keep_copyright keeps up to 2,000 bytes of each field, as XMP and EXIF, or as a GIF comment. In the Go engine, a
// worker's first AVIF takes several seconds longer.
package image
