// Package traces replays the requests of data tools against a simulated S3: straight, through a cold cluster, and
// through the same cluster again. Traces of tables are replayed once more with the profile lakehouse, and those that
// abandon responses through a cold cluster with cache.finish_abandoned: 0. It compares the times, and the requests and
// bytes at S3.
//
// The nodes are processes of their own, and new for each trace. This process is S3 and the client, and checks
// every byte.
//
// The cluster has three nodes with 512 MiB each.
//
// A trace gets the lakehouse replay if its name begins with duckdb-, lance- or delta-.
//
// # Bars
//
// Each replay is compared with the straight one:
//
//   - cold: no more requests; 1.15 times the time; 1.1 times the bytes, plus 128 KiB for each GET of an existing
//     object.
//   - warm: no more HEADs, except one a second for each object that is read in ranges without If-Match, which keeps
//     them from mixing versions; no GET of an existing object, except one that checks the version for each abandoned
//     GET without a range.
//   - lakehouse: 90 % fewer requests for DuckDB and Lance, 75 % fewer for Delta. Lists and 404s count.
//   - a trace that abandons responses: its only bar for bytes is in a further replay with "cache.finish_abandoned: 0":
//     twice the bytes, plus 4 MiB for each GET of an existing object. Warm HEADs have no bar.
//
// # Timing
//
// A request waits for those that had ended before its recorded start, plus the recorded gap, so the tool's own time is
// preserved. The warm replay sends each request to a different node than the cold one. The lakehouse replay keeps the
// caches, and starts a second later, so that no recent revalidation spares a HEAD. S3 counts until it has been idle for
// half a second.
//
// # Files
//
// -dir replays each .csv file in a directory. The first line gives S3's delays, and the second names the columns. Other
// columns are ignored.
//
//	# DuckDB, count(*): 100 ms to first byte, 25 MB/s for each answer
//	start_ms,end_ms,method,key,range,if_match,status,object_size
//	0,100,LIST,list-type=2&prefix=lineitem%2F,,0,200,
//	108,210,GET,lineitem/part-000.parquet,bytes=-16384,0,206,4688374
//	215,315,HEAD,lineitem/_SUCCESS,,0,404,
//
// The methods are GET, HEAD and LIST, whose key is its query. The statuses are 200, 206, 404 and 416. An object must
// not change during a trace.
//
// A tool abandons a response if it closes the connection before the body's end. Two optional columns describe that:
// read_bytes is how much of the body the tool reads (all if it is empty), and closed_ms is when the tool closes the
// connection (end_ms if it is empty). end_ms is then the time of the last read.
//
//	# samtools, one region: 100 ms to first byte, 25 MB/s for each answer
//	start_ms,end_ms,method,key,range,if_match,status,object_size,read_bytes,closed_ms
//	0,112,GET,sample.bam,bytes=221243898-,0,206,316281865,229376,215
//
// A replay closes such a response by the same rule by which it starts requests. The bytes of the straight replay
// include those that S3 had written to the socket by then, so a second table shows the bytes that the tool used.
//
// # Traces from strace
//
// Four traces imitate what strace showed of each tool, against a local server with the same delays and generated files.
// The traces have more reads, and the BAM file and the archive are larger. The first three abandon responses.
//
//   - samtools-regions: samtools 1.16 views 30 regions of a BAM file of 3 GB. It sends two GETs without a range and
//     reads 48 KiB of them, reads the index, and then 0.2 to 3 MB of an open range for each region. A response stays
//     open, unread, until the next one has arrived.
//   - smart_open-zip: smart_open 8.0 under Python's zipfile reads 40 members of an archive of 1.5 GB. It closes
//     bytes=0- unread, reads the directory, and closes each member's open range after 128 or 256 KiB.
//   - smart_open-paused: the same with 8 members. The program works on each for a second, while the response stays
//     open.
//   - gdal-windows: GDAL 3.13 with /vsis3/ reads 15 windows and 10 pixels of a cloud-optimised GeoTIFF, in closed
//     ranges of 0.4 to 0.8 MB, one or two at once.
package traces
