//go:build linux

package speed

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"sync/atomic"

	"rookery/internal/lib/pattern"
)

// wideRows is the name in -only for all rows of this file and of jobs.go. They run only if -only names them.
const wideRows = "wide"

// wideHits returns the rows that a node and nginx serve from their caches.
func wideHits() []row {
	return []row{
		{name: "head", title: "HEAD, 4 KiB", contenders: eachAtRandom("4k", 64, newHead)},
		{name: "head-large", title: "HEAD, 64 MiB", contenders: eachAtRandom("64m", 2, newHead)},
		{name: "404", title: "404", contenders: eachReads("none", 8, newMissing)},
		{name: "jwt", title: "4 KiB, 32 tokens", contenders: eachWithTokens("4k", 32)},
		{name: "jwt-many", title: "4 KiB, 20,000 tokens", contenders: eachWithTokens("4k", 20_000)},
		{name: "jwt-large", title: "1 MiB, 32 tokens", contenders: eachWithTokens("1m", 32)},
		{name: "list-hit-10", title: "a cached list of 10", contenders: eachCachedLists(10)},
		{name: "list-hit-1000", title: "a cached list of 1,000", contenders: eachCachedLists(1000)},
	}
}

// widePassed returns the rows that a node without a TTL and nginx pass on to the origin.
func widePassed() []row {
	return []row{
		{name: "list-10", title: "a list of 10", contenders: eachLists(10), asksOnce: true},
		{name: "list-1000", title: "a list of 1,000", releaseBar: 3, contenders: eachLists(1000), asksOnce: true},
		{name: "put-1k", title: "PUT of 1 KiB", contenders: eachPuts(1 << 10), asksOnce: true},
		{name: "put-256k", title: "PUT of 256 KiB", contenders: eachPuts(256 << 10), asksOnce: true},
		{name: "delete-1", title: "DeleteObjects of 1", contenders: eachDeletes(1), asksOnce: true},
		{
			name: "delete-1000", title: "DeleteObjects of 1,000", releaseBar: 1.4,
			contenders: eachDeletes(1000), asksOnce: true,
		},
	}
}

// idleBuckets are configured beside wideBuckets, so that a cost for each bucket shows.
const idleBuckets = 100

const wideBuckets = `  - name: %[4]s
    anonymous_lists: true
    s3: {bucket: %[4]s, region: us-east-1, endpoint: "http://%[2]s", anonymous: true, path_style: true}
    auth: {enabled: false}
  - name: cached
    anonymous_lists: true
    cache: {lists: 5m}
    s3: {bucket: cached, region: us-east-1, endpoint: "http://%[2]s", anonymous: true, path_style: true}
    auth: {enabled: false}
  - name: deleted
    writes: true
    s3: {bucket: deleted, region: us-east-1, endpoint: "http://%[2]s", anonymous: true, path_style: true}
    auth:
      enabled: true
      jwt: {algorithm: HS256, secret: %[3]s, require_expiry: false, delete_claims: [{path: "/**"}]}
`

// tokenBucket has objects of one kind for the tokens of podToken.
const tokenBucket = `  - name: tokens-%[4]s
    path_prefix: /%[1]s/%[4]s/jwt
    s3:
      {bucket: %[1]s, prefix: %[4]s/jwt/, region: us-east-1, endpoint: "http://%[2]s", anonymous: true,
       path_style: true}
    auth: {enabled: true, jwt: {algorithm: HS256, secret: %[3]s, audience: rookery}}
`

// compareWide starts new servers for each group of rows.
func compareWide(ctx context.Context, o *options, shared *setup) ([]*result, error) {
	if o.only == "" {
		return nil, nil
	}
	group := func(rows []row, noTTL bool, starts ...start) stage {
		if !isChosen(o.only, wideRows) {
			rows = chosen(o.only, rows)
		}
		return func(ctx context.Context, o *options, own *setup) ([]*result, error) {
			at := own.origin.Address
			own.noTTL = noTTL
			own.more = fmt.Sprintf(wideBuckets+writtenBucket, bucket, at, secretKey, listedBucket) +
				fmt.Sprintf(tokenBucket, bucket, at, secretKey, "4k") +
				fmt.Sprintf(tokenBucket, bucket, at, secretKey, "1m")
			for i := range idleBuckets {
				own.more += fmt.Sprintf(readyBucket, fmt.Sprint("idle-", i), at)
			}
			return compareServers(ctx, o, own, rows, starts...)
		}
	}
	release := starterOf(gainBaseline)
	return runStages(ctx, o, shared,
		group(wideHits(), false, startRookery, startNginx, release),
		group(widePassed(), true, startRookery, startPassingNginx, release),
		group(warmRows(), false, startRookery, startNginx), group(purgeRows(), false, startRookery))
}

func newHead(path string, _ *rand.Rand) *target {
	object, _ := objectAt(path)
	return &target{request: []byte("HEAD " + path + " HTTP/1.1\r\nHost: bench\r\n\r\n"), status: "200", object: object}
}

func newMissing(path string) *target {
	return &target{request: requestFor(path, ""), status: "404", object: pattern.Object{Key: path}, isDocument: true}
}

func eachPuts(size int64) func(context.Context, []*server, int) ([]*contender, error) {
	return eachRepeats(8, func(n int) *target { return newUpload(fmt.Sprint(n), size) })
}

// eachWithTokens returns contenders that read eight objects with a number of tokens in turn.
func eachWithTokens(kind string, tokens int) func(context.Context, []*server, int) ([]*contender, error) {
	return func(ctx context.Context, servers []*server, clients int) ([]*contender, error) {
		return eachRepeats(max(1, tokens/clients), func(n int) *target {
			path := fmt.Sprintf("/%s/%s/jwt/%d", bucket, kind, n%8)
			return withFields(path, "Authorization: Bearer "+podToken(n)+"\r\n")
		})(ctx, servers, clients)
	}
}

// eachRepeats returns contenders of which each client sends a number of requests of its own in turn.
func eachRepeats(own int, request func(n int) *target) func(context.Context, []*server, int) ([]*contender, error) {
	return func(ctx context.Context, servers []*server, clients int) ([]*contender, error) {
		targets := make([]*target, clients*own)
		for n := range targets {
			targets[n] = request(n)
		}
		return each(ctx, servers, clients, func() func(client, request int) *target {
			sent := make([]int, clients) // continues in the next round
			return func(client, _ int) *target {
				sent[client]++
				return targets[client*own+sent[client]%own]
			}
		})
	}
}

// lastName numbers the names of newNames.
var lastName atomic.Int64

// newNames returns names like those of a table's files, which no other call returns.
func newNames(folder string, count int) []string {
	names := make([]string, count)
	for i := range names {
		n := uint64(lastName.Add(1))
		names[i] = fmt.Sprintf("%s/day-%d/part-%016x.parquet", folder, n%30, n*0x9e3779b97f4a7c15)
	}
	return names
}

// eachDeletes returns contenders that delete a number of new names with each request.
func eachDeletes(names int) func(context.Context, []*server, int) ([]*contender, error) {
	token := writerToken()
	request := func(int, int) *target {
		keys := strings.Join(newNames("events", names), "</Key></Object><Object><Key>")
		body := "<Delete><Object><Key>" + keys + "</Key></Object></Delete>"
		sum := md5.Sum([]byte(body))
		return &target{
			request: fmt.Appendf(nil, "POST /deleted?delete HTTP/1.1\r\nHost: bench\r\nAuthorization: Bearer %s\r\n"+
				"Content-MD5: %s\r\nContent-Length: %d\r\n\r\n%s",
				token, base64.StdEncoding.EncodeToString(sum[:]), len(body), body),
			status: "200", object: pattern.Object{Key: "DeleteObjects"}, isDocument: true,
		}
	}
	return func(ctx context.Context, servers []*server, _ int) ([]*contender, error) {
		return each(ctx, servers, uploaders, func() func(client, request int) *target { return request })
	}
}

// deleteAll returns the origin's result of DeleteObjects, in which every object is deleted.
func deleteAll(body io.Reader) []byte {
	list, _ := io.ReadAll(body) // if that fails, the client has left
	list = bytes.ReplaceAll(list, []byte("Delete>"), []byte("DeleteResult>"))
	return bytes.ReplaceAll(list, []byte("Object>"), []byte("Deleted>"))
}
