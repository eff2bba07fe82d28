//go:build linux

package speed

import (
	"context"
	"fmt"
	"time"

	"rookery/internal/testkit/releases"
)

// farDelay is how long the origin with TLS takes to answer.
const farDelay = 20 * time.Millisecond

// releaseBar is the share of the previous release's speed that this build must reach. It leaves room for noise.
const releaseBar = 0.87

// releaseRows returns the rows that compare with the previous release, because nginx neither signs requests nor reads
// lists.
func releaseRows() []row {
	return []row{
		{
			name: "cold-far", title: "2 KiB, cold, TLS and 20 ms", bar: releaseBar,
			contenders: eachCold("far/"), misses: true,
		},
		{
			name: "list", title: "a list of 1,000 names", bar: releaseBar,
			contenders: eachLists(1000), misses: true,
		},
	}
}

const releaseBuckets = `  - name: far
    path_prefix: /%[1]s/2k/far
    auth: {enabled: false}
    s3:
      {bucket: %[1]s, prefix: 2k/far/, region: us-east-1, endpoint: %[2]q, ca_file: %[3]q, path_style: true,
       access_key: %[4]s, secret_key: %[5]s}
  - name: %[6]s
    anonymous_lists: true
    auth: {enabled: false}
    s3: {bucket: %[6]s, region: us-east-1, endpoint: %[7]q, path_style: true, access_key: %[4]s, secret_key: %[5]s}
`

func compareWithRelease(ctx context.Context, o *options, shared *setup) (_ []*result, err error) {
	rows := chosen(o.only, releaseRows())
	if len(rows) == 0 {
		return nil, nil
	}
	far, ca, err := shared.origin.overTLS(shared.dir, farDelay)
	if err != nil {
		return nil, err
	}
	defer far.Close()
	own := *shared
	own.more = fmt.Sprintf(releaseBuckets, bucket, far.URL, ca, accessKey, secretKey, listedBucket, shared.origin.URL)
	return compareServers(ctx, o, &own, rows, startRookery, starterOf(releases.Previous))
}

// starterOf returns a function that works like startRookery, but for a release.
func starterOf(release releases.Release) start {
	return func(ctx context.Context, shared *setup) (_ *server, err error) {
		own := *shared
		if own.against, err = release.Program(ctx); err != nil {
			return nil, err
		}
		s, err := startOtherBuild(ctx, &own)
		if s != nil {
			s.name = release.Number
		}
		return s, err
	}
}
