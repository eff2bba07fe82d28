package model

import (
	"fmt"
	"slices"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
)

const (
	kib = 1 << 10
	mib = 1 << 20
)

// bucket has the same name at S3 and at the nodes.
type bucket struct {
	name      string
	versioned bool
	strict    bool // has the profile strict
	unstored  bool // no node stores its objects
	isPrivate bool // accepts only signed requests, and so need not state its freshness
}

var (
	unversioned = bucket{name: "unversioned"}
	buckets     = []bucket{unversioned, {name: "versioned", versioned: true}, {name: "strict", strict: true}}
	unstored    = bucket{name: "unstored", unstored: true}
	private     = bucket{name: "private", isPrivate: true}
)

// startNodes starts nodes with a TTL of an hour, and returns their URLs.
func startNodes(t *testing.T, s3 *origin, count int) []string {
	t.Helper()
	return urlsOf(startCluster(t, s3, count, "", ""))
}

// startCluster starts nodes with further keys for each bucket and for its section cache. Each key ends with a comma.
func startCluster(t *testing.T, s3 *origin, count int, bucketKeys, cacheKeys string) []*nodes.Process {
	t.Helper()
	options := optionsOf(t, count)
	for _, b := range append(slices.Clone(buckets), unstored) {
		cache := cacheKeys
		if b.strict {
			cache += " profile: strict"
		} else if b.unstored {
			cache += " freshness: {max_size: 1MiB}"
		}
		options.Buckets += fmt.Sprintf("  - {name: %s, s3: {bucket: %[1]s, endpoint: %q, access_key: a, secret_key: b}, %s}\n",
			b.name, s3.URL, testkit.Stated(bucketKeys+" anonymous_versions: true, cache: {"+cache+"}"))
	}
	return nodes.Run(t, options)
}

// optionsOf returns the options of nodes with the smallest disk that is allowed, and without buckets.
func optionsOf(t *testing.T, count int) nodes.Options {
	t.Helper()
	return nodes.Options{Program: testkit.Env(t, "ROOKERY_MODEL", "test-model"), Nodes: count, DiskMiB: 512}
}

func urlsOf(all []*nodes.Process) (urls []string) {
	for _, n := range all {
		urls = append(urls, "http://"+n.Client)
	}
	return urls
}
