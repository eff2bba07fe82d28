//go:build linux

package speed

import (
	"context"
	"fmt"
)

// ownObjects is how many objects each client has to itself in the rows of confirmed reads.
const ownObjects = 64

// confirmedRows returns the rows for a node without a chosen lifetime. nginx is a plain proxy.
func confirmedRows() []row {
	return []row{{
		name: "confirmed", title: "4 KiB, confirmed", bar: 0.25, contenders: eachConfirmed("signed"), asksOnce: true,
	}}
}

func confirmedOverTLS() []row {
	return []row{{
		name: "confirmed-tls", title: "4 KiB, confirmed, TLS to S3", contenders: eachConfirmed("4k/tls"),
		asksOnce: true,
	}}
}

func coldOverTLS() []row {
	return []row{{name: "cold-tls", title: "2 KiB, cold, TLS to S3", contenders: eachCold("tls/"), asksOnce: true}}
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

func compareConfirmed(ctx context.Context, o *options, shared *setup) ([]*result, error) {
	own := *shared
	own.noLifetime = true
	return compareServers(ctx, o, &own, chosen(o.only, confirmedRows()), startRookery, startPassingNginx)
}

func compareConfirmedOverTLS(ctx context.Context, o *options, shared *setup) ([]*result, error) {
	own := *shared
	own.noLifetime = true
	return compareWithTLSOrigin(ctx, o, own, confirmedOverTLS(), startPassingNginx)
}

func compareColdOverTLS(ctx context.Context, o *options, shared *setup) ([]*result, error) {
	return compareWithTLSOrigin(ctx, o, *shared, coldOverTLS(), startNginx)
}

// compareWithTLSOrigin compares a node that has tlsBuckets with an nginx that reads from the same origin.
func compareWithTLSOrigin(ctx context.Context, o *options, own setup, rows []row, nginx start) ([]*result, error) {
	encrypted, ca, err := own.origin.overTLS(own.dir, 0)
	if err != nil {
		return nil, err
	}
	defer encrypted.Close()
	own.tlsOrigin = encrypted.Listener.Addr().String()
	own.more = fmt.Sprintf(tlsBuckets, bucket, encrypted.URL, ca, accessKey, secretKey)
	return compareServers(ctx, o, &own, chosen(o.only, rows), startRookery, nginx)
}

// eachConfirmed returns contenders that cache the objects of a folder, and then read them with signed requests. No two
// clients read the same object, so they share no request to the origin.
func eachConfirmed(folder string) func(context.Context, []*server, int) ([]*contender, error) {
	read := func(_, n int) *target { return newSigned(fmt.Sprintf("/%s/%s/own-%d", bucket, folder, n), nil) }
	return func(ctx context.Context, servers []*server, clients int) ([]*contender, error) {
		all, err := each(ctx, servers, clients, func() func(client, request int) *target {
			return func(client, request int) *target { return read(client, client*ownObjects+request%ownObjects) }
		})
		if err != nil {
			return all, err
		}
		return all, passInterleaved(ctx, all, clients*ownObjects, read)
	}
}
