package redis

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
)

func TestEmptyNodesGetNoBytesFromS3(t *testing.T) {
	withEachProgram(t, func(t *testing.T, program string) {
		const maxSize = 3 << 20
		r := startServer(t, program)
		c := start(t, 3, "", urlOf(r), sealed, relaxed, "max_size: 3MiB", "ttl: 1h")
		stored := append(c.putMany("o", 20), c.put("empty", "1", 0), c.put("chunk", "1", 1<<20), c.put("largest", "1", maxSize))
		larger := c.put("larger", "1", maxSize+1)
		c.read(larger)
		c.read(stored...)
		awaitRecords(t, len(stored), r)
		for name, value := range r.values() {
			if ttl := r.do("TTL", name).(int64); ttl < 1 || ttl > 3600 || strings.Contains(value, string(stored[0].Bytes(100, 132))) {
				t.Errorf("%s expires in %d s, or is not sealed", name, ttl)
			}
		}
		first := c.sent("")

		c.replace()
		c.read(stored...)
		if sent := c.sent(""); sent != 0 {
			t.Errorf("S3 sent %d bytes again: %v", sent, c.s3.Requests())
		}
		t.Logf("S3 sent %d bytes to the first nodes, and %d in %d answers to their successors", first, c.sent(""), len(c.s3.Requests()))
		if c.read(larger); c.sent("larger") < larger.Size {
			t.Error("an object above max_size did not come from S3")
		}
	})
}

func TestRestoredRedisUndoesNoPurge(t *testing.T) {
	withEachProgram(t, func(t *testing.T, program string) {
		r := startServer(t, program)
		c := start(t, 3, "", urlOf(r), sealed, relaxed)
		kept := c.put("kept", "1", 5000)
		c.read(kept, c.put("key", "1", 5000), c.put("folder/a", "1", 500_000))
		awaitRecords(t, 3, r)
		r.do("SAVE")
		saved := r.values()

		r.kill() // a purge needs no Redis
		changed := []pattern.Object{c.put("key", "2", 5000), c.put("folder/a", "2", 500_000)}
		c.purge("--key", "key")
		c.purge("--prefix", "folder/")
		c.read(changed...)

		restore := func() {
			r.kill()
			r.start()
			if !maps.Equal(r.values(), saved) {
				t.Fatal("Redis has not been restored")
			}
		}
		restore()
		c.emptyCaches()
		if c.read(kept) != 1 || len(c.s3.Requests()) != 0 {
			t.Errorf("the record that no purge covers was not used: %v", c.s3.Requests())
		}
		c.read(changed...)

		c.replace() // these nodes have no record of the purges
		restore()
		c.read(changed...)
		if c.read(kept); c.sent("kept") != 0 {
			t.Error("the unchanged object came from S3")
		}
	})
}

func TestChangedAndSwappedValuesAreMisses(t *testing.T) {
	withEachProgram(t, func(t *testing.T, program string) {
		for _, seal := range []string{sealed, unsealed} {
			r := startServer(t, program)
			c := start(t, 1, onlyRedis, urlOf(r), seal, relaxed)
			objects := []pattern.Object{c.put("a", "1", 5000), c.put("b", "1", 5000)}
			for what, change := range map[string]func(name, own, other string){
				"swapped":    func(name, _, other string) { r.do("SET", name, other) },
				"first byte": func(name, own, _ string) { r.do("SETRANGE", name, 0, []byte{^own[0]}) },
				"body":       func(name, own, _ string) { r.do("SETRANGE", name, 3000, []byte{^own[3000]}) },
				"cut":        func(name, own, _ string) { r.do("SET", name, own[:len(own)-1]) },
				"long":       func(name, _, _ string) { r.do("SETRANGE", name, 8<<20, "x") },
				"a list":     func(name, own, _ string) { r.do("DEL", name); r.do("LPUSH", name, own) },
			} {
				c.awaitHits(objects...)
				c.emptyCaches() // and so the writes under way
				values := r.values()
				names := slices.Collect(maps.Keys(values))
				for i, name := range names {
					change(name, values[name], values[names[1-i]])
				}
				if hits := c.read(objects...); hits != 0 || c.sent("") != 10_000 {
					t.Errorf("%s, %s: %d hits, and %d bytes from S3", seal, what, hits, c.sent(""))
				}
			}
			c.awaitHits(objects...)
		}
	})
}

func TestBucketThatAReloadClosesLeavesAnUnsealedRedis(t *testing.T) {
	withEachProgram(t, func(t *testing.T, program string) {
		r := startServer(t, program)
		c := start(t, 1, onlyRedis, urlOf(r), unsealed, relaxed)
		o := c.put("o", "1", 5000)
		c.awaitHits(o)
		testkit.Must(t, c.nodes[0].ReloadBuckets(t.Context(), c.buckets("ip_filter: {allowlist: [127.0.0.1]}")))
		r.do("CONFIG", "RESETSTAT")
		if c.read(o, c.put("new", "1", 5000)) != 0 {
			t.Error("a closed bucket was read from Redis")
		}
		c.client.CloseIdleConnections()
		testkit.Must(t, nodes.Stop(c.nodes))
		if r.says("cmdstat_getrange", "INFO", "commandstats") || len(r.values()) != 1 {
			t.Errorf("a closed bucket has used Redis: %s", r.do("INFO", "commandstats"))
		}
		for _, warning := range []string{"has no secret_file", "do not use it (b)", "stay readable in Redis"} {
			if !strings.Contains(string(testkit.ReadFile(t, c.nodes[0].LogFile())), warning) {
				t.Errorf("no warning %q", warning)
			}
		}
	})
}
