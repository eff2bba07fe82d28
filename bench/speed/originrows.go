//go:build linux

package speed

import (
	"bytes"
	"context"
	"fmt"
	"net/http/httptest"
	"slices"
	"time"

	"rookery/internal/testkit/releases"
)

// This file has the rows in which each request reaches the origin: revalidated reads and small misses.

const (
	// originRows is the name in -only for all rows of this file.
	originRows = "origin"
	// revalidatedObjects is how many objects the clients divide among themselves in the rows of revalidated reads.
	revalidatedObjects = 2048

	// The rows named *-distant have an origin that responds after distantDelay, and distantClients clients.
	distantDelay   = 30 * time.Millisecond
	distantClients = 256

	// gainBar is the lowest ratio to gainBaseline that cannot be noise.
	gainBar = 1.15
)

// gainBaseline is the release to which row.releaseBar refers.
var gainBaseline = releases.V0100

// originGroup is a set of rows that share their servers.
type originGroup struct {
	rows []row
	// noTTL makes the node revalidate each read, and nginx a plain proxy.
	noTTL bool
	// isDistant, hasTLS and hasHop describe the way from the client to the origin.
	isDistant, hasTLS, hasHop bool
}

func originGroups() []originGroup {
	revalidated := []row{
		{name: "confirmed", title: "4 KiB, revalidated", bar: 0.65, releaseBar: 2, contenders: eachSigned("signed")},
		{name: "head-s3", title: "HEAD, revalidated", releaseBar: 2, contenders: eachFromSDK("4k", newPlainHead)},
		{name: "404-s3", title: "404, revalidated", releaseBar: 2, contenders: eachFromSDK("none", newMissing)},
	}
	cold := []row{{name: "cold", title: "2 KiB, cold", bar: 0.9, releaseBar: 1.6, contenders: eachCold("")}}
	return []originGroup{
		{rows: revalidated, noTTL: true},
		{rows: cold},
		{rows: distant(revalidated), noTTL: true, isDistant: true},
		{rows: distant(cold), isDistant: true},
		{noTTL: true, hasTLS: true, rows: []row{{
			name: "confirmed-tls", title: "4 KiB, revalidated, TLS to S3", releaseBar: gainBar,
			contenders: eachSigned("4k/tls"),
		}}},
		{hasTLS: true, rows: []row{{
			name: "cold-tls", title: "2 KiB, cold, TLS to S3", releaseBar: gainBar, contenders: eachCold("tls/"),
		}}},
		{noTTL: true, hasHop: true, rows: []row{{
			name: "confirmed-hop", title: "4 KiB, revalidated, 3 nodes", releaseBar: gainBar,
			contenders: eachSigned("signed"),
		}}},
		{hasHop: true, rows: []row{{
			name: "cold-hop", title: "2 KiB, cold, 3 nodes", releaseBar: gainBar, contenders: eachCold(""),
		}}},
	}
}

// distant returns copies of rows, with the names and titles for a distant origin.
func distant(rows []row) []row {
	rows = slices.Clone(rows)
	for i := range rows {
		rows[i].name += "-distant"
		rows[i].title += fmt.Sprintf(", %d ms", distantDelay.Milliseconds())
	}
	return rows
}

// tlsBuckets are read as a real S3 is: with TLS and signatures.
const tlsBuckets = `  - name: cold-tls
    path_prefix: /%[1]s/2k/tls
    auth: {enabled: false}
    s3:
      {bucket: %[1]s, prefix: 2k/tls/, region: us-east-1, endpoint: %[2]q, ca_file: %[3]q, path_style: true,
       access_key: %[4]s, secret_key: %[5]s}
  - name: confirmed-tls
    path_prefix: /%[1]s/4k/tls
    auth: {enabled: true, sigv4: {keys: [{access_key: %[4]s, secret_key: %[5]s}]}}
    s3:
      {bucket: %[1]s, prefix: 4k/tls/, region: us-east-1, endpoint: %[2]q, ca_file: %[3]q, path_style: true,
       access_key: %[4]s, secret_key: %[5]s}
`

// compareOriginRows starts new servers for each group of rows.
func compareOriginRows(ctx context.Context, o *options, shared *setup) ([]*result, error) {
	var stages []stage
	for _, g := range originGroups() {
		if !isChosen(o.only, originRows) {
			g.rows = chosen(o.only, g.rows)
		}
		if len(g.rows) > 0 {
			stages = append(stages, g.compare)
		}
	}
	return runStages(ctx, o, shared, stages...)
}

// compare measures the group's rows for a node, nginx and gainBaseline. A whole run also measures the plain misses of
// Varnish and Traffic Server.
func (g originGroup) compare(ctx context.Context, flags *options, own *setup) ([]*result, error) {
	o, nginx := *flags, start(startNginx)
	own.noTTL = g.noTTL
	if g.noTTL {
		nginx = startPassingNginx
	}
	var others []start
	switch {
	case g.isDistant:
		delayed := httptest.NewServer(own.origin.after(distantDelay))
		defer delayed.Close()
		own.delayedOrigin, o.clients = delayed.Listener.Addr().String(), distantClients
	case g.hasTLS:
		encrypted, ca, err := own.origin.overTLS(own.dir, 0)
		if err != nil {
			return nil, err
		}
		defer encrypted.Close()
		own.tlsOrigin = encrypted.Listener.Addr().String()
		own.more = fmt.Sprintf(tlsBuckets, bucket, encrypted.URL, ca, accessKey, secretKey)
	case g.hasHop:
		own.nodes, nginx = 3, behindRelay(nginx)
	case !g.noTTL && o.only == "":
		others = []start{startVarnish, startTrafficServer}
	}
	for i := range g.rows {
		g.rows[i].asksOnce = true
	}
	starts := append([]start{startRookery, nginx, starterOf(gainBaseline)}, others...)
	return compareServers(ctx, &o, own, g.rows, starts...)
}

// behindRelay returns a function that starts an nginx, and in front of it another nginx that relays all requests. The
// CPU time of both counts.
func behindRelay(startSecond start) start {
	return func(ctx context.Context, shared *setup) (*server, error) {
		second, err := startSecond(ctx, shared)
		if err != nil {
			return nil, err
		}
		first, err := startRelayingNginx(ctx, shared, second.address)
		if err != nil {
			return nil, joinStop(err, second)
		}
		first.name, first.pids = second.name, append(first.pids, second.pids...)
		first.stops = append(first.stops, second.stop)
		return first, nil
	}
}

func newPlainHead(path string) *target { return newHead(path, nil) }

// eachSigned is eachOwn for signed GETs.
func eachSigned(folder string) func(context.Context, []*server, int) ([]*contender, error) {
	return eachOwn(folder, func(path string) *target { return newSigned(path, nil) })
}

// eachFromSDK is eachOwn for requests with a header field of the AWS SDKs.
func eachFromSDK(
	folder string, request func(path string) *target,
) func(context.Context, []*server, int) ([]*contender, error) {
	return eachOwn(folder, func(path string) *target {
		t := request(path)
		t.request = append(bytes.TrimSuffix(t.request, []byte("\r\n")), "amz-sdk-invocation-id: 1\r\n\r\n"...)
		return t
	})
}

// eachOwn returns contenders that cache the objects of a folder, and then read them repeatedly. No two clients read
// the same object, so they share no request to the origin.
func eachOwn(
	folder string, request func(path string) *target,
) func(context.Context, []*server, int) ([]*contender, error) {
	read := func(_, n int) *target { return request(fmt.Sprintf("/%s/%s/own-%d", bucket, folder, n)) }
	return func(ctx context.Context, servers []*server, clients int) ([]*contender, error) {
		own := max(1, revalidatedObjects/clients)
		all, err := each(ctx, servers, clients, func() func(client, request int) *target {
			return func(client, request int) *target { return read(client, client*own+request%own) }
		})
		if err != nil {
			return all, err
		}
		return all, passInterleaved(ctx, all, clients*own, read)
	}
}
