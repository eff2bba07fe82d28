// Package datatools checks what data tools read after their files have changed. The tools are DuckDB, PyArrow,
// Polars, deltalake, PyIceberg, Lance, Zarr, s3fs, s5cmd and OpenTofu. Their requests go round robin to three
// nodes in front of MinIO.
//
// The package has only tests. `make test-data-tools` runs them. Otherwise they are skipped.
package datatools
