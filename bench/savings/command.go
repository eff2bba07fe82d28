// Package savings compares the savings that a cluster reports with what was counted outside it.
//
// Without -trace, clients read through a cluster while one node restarts, one is killed, and one leaves for
// good. Then the access logs of all nodes are counted again.
//
// With -trace, the requests of a block trace are replayed as ranges of one large object. The origin counts the
// requests that it receives.
package savings

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"time"

	"rookery/admin"
	"rookery/bench/harness"
	"rookery/internal/e2e/nodes"
)

type options struct {
	binary  string
	trace   string
	clients int
	took    time.Duration
}

func defineFlags(set *flag.FlagSet, o *options) {
	harness.BinaryFlag(set, &o.binary)
	set.StringVar(&o.trace, "trace", "", "replay this trace: gzipped CSV with the columns size and lbn")
	set.IntVar(&o.clients, "clients", 8, "number of clients, each with one request at a time")
	set.DurationVar(&o.took, "for", 3*time.Minute, "length of the load without -trace")
}

// bucket is the origin's bucket and the configured one.
const bucket = "bench"

// clusterNodes is the number of nodes.
const clusterNodes = 3

// Command returns the benchmark as a subcommand.
func Command() harness.Command {
	const summary = "Compare the reported savings with the access logs, or with S3's count"
	return harness.New("savings", summary, defineFlags, run)
}

func run(ctx context.Context, o options) error {
	if o.trace != "" {
		return replay(ctx, o)
	}
	return recount(ctx, o)
}

// savingsOf asks a node for the savings of the cluster.
func savingsOf(ctx context.Context, n *nodes.Process) (v admin.Savings, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.Admin+"/admin/savings", nil)
	if err != nil {
		return v, err
	}
	request.Header.Set("Authorization", "Bearer bench")
	response, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(request)
	if err != nil {
		return v, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return v, fmt.Errorf("%s: %s", request.URL, response.Status)
	}
	return v, json.NewDecoder(response.Body).Decode(&v)
}
