package savings

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net/http"
	"os"
	"sync"
	"time"

	"rookery/internal/e2e/nodes"
)

const (
	objects     = 5000
	objectBytes = 20_000
	// maxDifference is the share by which the two counts may differ.
	maxDifference = 0.01
)

// counts are reads, and the bytes that clients received for them.
type counts struct{ reads, bytes uint64 }

// recount compares the ledger with the access logs.
func recount(ctx context.Context, o options) error {
	origin, err := nodes.StartOrigin(bucket, objectBytes)
	if err != nil {
		return err
	}
	defer origin.Close()
	cluster := nodes.Options{
		Program: o.binary, Nodes: clusterNodes, OriginURL: origin.URL, Bucket: bucket,
		MemoryMiB: 128, DiskMiB: 512, AccessLog: true,
	}
	return nodes.Use(ctx, cluster, func(all []*nodes.Process) error {
		loaded, end := context.WithTimeout(ctx, o.took)
		defer end()
		var clients sync.WaitGroup
		for range o.clients {
			clients.Go(func() { read(loaded, all) })
		}
		err := disturb(loaded, all, o.took/5)
		clients.Wait()
		if err != nil {
			return err
		}
		return compare(ctx, all)
	})
}

// read reads random objects through random nodes until the context ends. Nodes that are stopped refuse.
func read(ctx context.Context, all []*nodes.Process) {
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 1}}
	defer client.CloseIdleConnections()
	for ctx.Err() == nil {
		url := fmt.Sprintf("http://%s/%s/%d", all[rand.IntN(len(all))].Client, bucket, rand.IntN(objects))
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
		if err != nil {
			return
		}
		if response, err := client.Do(request); err == nil {
			_, _ = io.Copy(io.Discard, response.Body) // a broken answer counts as it is logged
			response.Body.Close()
		}
	}
}

// disturb restarts the second node, kills it later, and finally stops the third one for good.
func disturb(ctx context.Context, all []*nodes.Process, pause time.Duration) error {
	for _, event := range []struct {
		what string
		do   func() error
	}{
		{"restart", func() error { return errors.Join(nodes.Stop(all[1:2]), all[1].Restart(ctx)) }},
		{"kill -9 and start", func() error { return errors.Join(all[1].Kill(), all[1].Restart(ctx)) }},
		{"removal", func() error { return nodes.Stop(all[2:]) }},
	} {
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return ctx.Err()
		}
		if err := event.do(); err != nil {
			return fmt.Errorf("%s: %w", event.what, err)
		}
		fmt.Println(event.what)
	}
	<-ctx.Done()
	return nil
}

// compare prints what the ledger and the logs have counted, and returns an error if they differ.
func compare(ctx context.Context, all []*nodes.Process) error {
	v, err := savingsOf(ctx, all[0])
	if err != nil {
		return err
	}
	if err := nodes.Stop(all[:2]); err != nil { // writes the ends of their logs
		return err
	}
	var logged counts
	for _, n := range all {
		err = errors.Join(err, logged.add(n.LogFile()))
	}
	if err != nil {
		return err
	}
	ledger := counts{v.Total.Requests.Objects(), v.Total.Bytes.Objects()}
	reads, bytes := difference(ledger.reads, logged.reads), difference(ledger.bytes, logged.bytes)
	fmt.Printf("reads: %d in the ledger, %d in the access logs, difference %.3f %%\n",
		ledger.reads, logged.reads, 100*reads)
	fmt.Printf("bytes: %d in the ledger, %d in the access logs, difference %.3f %%\n",
		ledger.bytes, logged.bytes, 100*bytes)
	if math.Abs(reads) > maxDifference || math.Abs(bytes) > maxDifference {
		return fmt.Errorf("a difference is above %.0f %%", 100*maxDifference)
	}
	return nil
}

func difference(got, want uint64) float64 { return (float64(got) - float64(want)) / float64(want) }

// add counts the reads in an access log. A killed node may have left half a line.
func (c *counts) add(file string) error {
	log, err := os.Open(file)
	if err != nil {
		return err
	}
	defer log.Close()
	lines := bufio.NewScanner(log)
	for lines.Scan() {
		var line struct {
			Message string `json:"msg"`
			Source  string `json:"source"`
			Bytes   uint64 `json:"bytes"`
		}
		if json.Unmarshal(lines.Bytes(), &line) == nil && line.Message == "request" && line.Source != "" {
			c.reads++
			c.bytes += line.Bytes
		}
	}
	return lines.Err()
}
