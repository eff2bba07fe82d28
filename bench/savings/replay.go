package savings

import (
	"compress/gzip"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"sync/atomic"

	"rookery/bench/rounds"
	"rookery/internal/e2e/nodes"
)

// sectorBytes is the unit of the column lbn.
const sectorBytes = 512

// minSaved is the share of requests that S3 must be spared.
const minSaved = 0.8

// span is a range of the large object.
type span struct{ from, length int64 }

// readTrace reads the ranges of a trace.
func readTrace(path string) (spans []span, size int64, err error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, 0, err
	}
	defer file.Close()
	text, err := gzip.NewReader(file)
	if err != nil {
		return nil, 0, err
	}
	rows, err := csv.NewReader(text).ReadAll()
	if err != nil || len(rows) == 0 {
		return nil, 0, errors.Join(errors.New("no trace"), err)
	}
	lengths, blocks := slices.Index(rows[0], "size"), slices.Index(rows[0], "lbn")
	if lengths < 0 || blocks < 0 {
		return nil, 0, fmt.Errorf("no columns size and lbn in %q", rows[0])
	}
	for _, row := range rows[1:] {
		length, err := strconv.ParseInt(row[lengths], 10, 64)
		block, err2 := strconv.ParseInt(row[blocks], 10, 64)
		if err := errors.Join(err, err2); err != nil {
			return nil, 0, err
		}
		s := span{block * sectorBytes, length}
		spans, size = append(spans, s), max(size, s.from+s.length)
	}
	return spans, size, nil
}

// counted is an origin that counts the requests and the bytes that it sends.
type counted struct {
	*nodes.Origin
	requests, bytes atomic.Int64
}

// ServeHTTP answers a node.
func (c *counted) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.requests.Add(1)
	c.Origin.ServeHTTP(&countingWriter{w, &c.bytes}, r)
}

type countingWriter struct {
	http.ResponseWriter
	bytes *atomic.Int64
}

// Write counts the bytes that were written.
func (w *countingWriter) Write(p []byte) (int, error) {
	n, err := w.ResponseWriter.Write(p)
	w.bytes.Add(int64(n))
	return n, err
}

// replay reads the ranges through a cluster, and compares the requests to the origin with the clients'.
func replay(ctx context.Context, o options) error {
	spans, size, err := readTrace(o.trace)
	if err != nil {
		return fmt.Errorf("%s: %w", o.trace, err)
	}
	inner, err := nodes.StartOrigin(bucket, size)
	if err != nil {
		return err
	}
	defer inner.Close()
	origin := &counted{Origin: inner}
	server, err := nodes.Serve(nodes.FreePort, origin)
	if err != nil {
		return err
	}
	defer server.Close()
	cluster := nodes.Options{
		Program: o.binary, Nodes: clusterNodes, OriginURL: server.URL, Bucket: bucket, MemoryMiB: 256, DiskMiB: 4096,
	}
	return nodes.Use(ctx, cluster, func(all []*nodes.Process) error {
		client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: o.clients}}
		defer client.CloseIdleConnections()
		err := rounds.Clients(o.clients, len(spans), func(n int) error {
			return readSpan(ctx, client, "http://"+all[n%len(all)].Client+"/"+bucket+"/disk", spans[n])
		})
		if err != nil {
			return err
		}
		return reportReplay(ctx, all[0], origin, len(spans))
	})
}

func readSpan(ctx context.Context, client *http.Client, url string, s span) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	request.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", s.from, s.from+s.length-1))
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	n, err := io.Copy(io.Discard, response.Body)
	if err != nil || n != s.length || response.StatusCode != http.StatusPartialContent {
		return fmt.Errorf("%+v: %s, %d bytes, %w", s, response.Status, n, err)
	}
	return nil
}

// reportReplay prints the cluster's own figures and the origin's, and returns an error if they differ or if
// too little was saved.
func reportReplay(ctx context.Context, n *nodes.Process, origin *counted, reads int) error {
	v, err := savingsOf(ctx, n)
	if err != nil {
		return err
	}
	s3 := v.Total.S3
	own, received := int64(s3.Gets+s3.Heads+s3.Lists), origin.requests.Load()
	saved := 1 - float64(received)/float64(reads)
	fmt.Printf("%d reads of ranges, %d by the cluster's own count\n", reads, v.Total.Requests.Objects())
	fmt.Printf("S3 received %d requests and sent %d bytes; by the cluster's own count %d and %d\n",
		received, origin.bytes.Load(), own, s3.Bytes)
	fmt.Printf("requests saved: %.1f %%; cost %.6f instead of %.6f %s\n",
		100*saved, v.Total.Cost.Paid, v.Total.Cost.S3Alone, v.Currency)
	if own != received || v.Total.Requests.Objects() != uint64(reads) {
		return errors.New("the counts differ")
	}
	if saved < minSaved {
		return fmt.Errorf("less than %.0f %% of the requests were saved", 100*minSaved)
	}
	return nil
}
