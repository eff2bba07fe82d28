// Package datatools checks what data tools read after their files have changed. The tools are DuckDB, PyArrow,
// Polars, deltalake, PyIceberg, Lance, ClickHouse, Zarr, s3fs, s5cmd, TensorStore and OpenTofu. Their requests go
// round robin to three nodes in front of MinIO.
//
// The package has only tests. `make test-data-tools` runs them. Otherwise they are skipped.
//
// In each case a tool writes its data, and reads a part or all of it through the nodes. Then it appends to the data,
// overwrites it, or deletes and re-creates it. At least a second later, a new process reads the data through the nodes
// and straight from MinIO. A tool that gets no hit fails.
//
// The two results must be equal with default settings, with the profile lakehouse, and if the tool writes through the
// nodes. Only if it writes straight to a bucket with a lifetime of an hour may the nodes give the result from before
// the change. Zarr's may then be mixed, because Zarr neither lists chunks nor sends a HEAD, and a compare-and-swap with
// If-Match may lose one attempt. OpenTofu must also see each new holder of its lock, and must not create a resource
// twice where its state is current.
//
// TensorStore and OpenTofu also write in turns, straight and through nodes with default settings, without a pause. S3
// must keep every element of the array, and the id of every resource.
//
// Lance, ClickHouse, Zarr, GDAL and samtools run a job on larger data: once straight, and twice through the nodes. The
// results must be equal, and a proxy counts the requests and bytes at MinIO. docs/benchmarks.md quotes these bills.
// The last three take their buckets' settings from freshness.md, and the last two their own from clients.md.
//
// With the profile followed, a second run of DuckDB, deltalake, PyArrow, Polars, Zarr, s3fs or s5cmd must cost only its
// lists, and the run after an overwrite straight at MinIO must give the new result.
//
// samtools is Debian's. .ci/data-tools and .ci/chdb install the other tools, which download nothing. DuckDB runs with
// allow_unsigned_extensions, because conda-forge's build of httpfs has no signature.
//
// The suite needs micromamba, npm and samtools.
package datatools
