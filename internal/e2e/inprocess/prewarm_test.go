package inprocess

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/origin/s3client"
	"rookery/internal/prewarm"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

// prewarm sends a request for a task to node i, and decodes the answer.
func (c *testCluster) prewarm(i int, method, path, body string) (int, prewarm.Task) {
	c.T.Helper()
	var task prewarm.Task
	got := c.admin(i, method, "/admin/cache/prewarm"+path, web.Body(body)).RequireJSON(&task)
	return got.Status, task
}

// warm starts a task at node i, and waits until it has ended.
func (c *testCluster) warm(i int, body string) prewarm.Task {
	c.T.Helper()
	status, task := c.prewarm(i, http.MethodPost, "", body)
	if status != http.StatusAccepted || task.ID == "" {
		c.T.Fatalf("%s: status %d, %+v", body, status, task)
	}
	testkit.Until(c.T, "the task has ended", func() bool {
		_, task = c.prewarm(i, http.MethodGet, "/"+url.PathEscape(task.ID), "")
		return task.State.Ended()
	})
	return task
}

// withoutProbes returns the log of S3 without the nodes' probes. On a busy machine, S3 seems slow to the nodes, so they
// measure their paths to it.
func (c *testCluster) withoutProbes() []s3test.Request {
	return slices.DeleteFunc(c.S3.Requests(), func(r s3test.Request) bool { return r.Key == s3client.ProbeKey })
}

// After prewarming, clients of every node read without a request to S3. S3 has sent each byte once, including the
// bytes that were cached before.
func TestPrewarmedObjectsCostNoRequests(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newCluster(t, 3, longLeases)
	objects := []pattern.Object{
		c.put("img/large", 130*mib, s3test.Meta{}), c.put("img/empty", 0, s3test.Meta{}), c.put("img/a b+c%2F&<ü>\x01",
			70_000, s3test.Meta{}),
	}
	for i := range 30 {
		objects = append(objects, c.put(fmt.Sprintf("img/%03d", i), int64(i)*100_000+1, s3test.Meta{}))
	}
	c.put("other/x", 10, s3test.Meta{})
	c.read(0, objects[5])
	task := c.warm(1, `{"bucket":"b","prefix":"img/"}`)
	if task.State != prewarm.Complete || task.Objects != int64(len(objects)) ||
		task.Listed.Objects != task.Objects || task.Cached < 1 || task.Failed != 0 {
		t.Errorf("%+v", task)
	}
	for _, n := range task.Nodes {
		if n.Objects == 0 || len(task.Nodes) != 3 {
			t.Errorf("the work is not divided: %+v", task.Nodes)
		}
	}
	if n := len(c.S3.Queries(bucket)); n != 1 {
		t.Errorf("S3 was asked for %d lists", n)
	}
	for _, o := range objects {
		c.fetchedOnce(o)
		if _, sent := c.S3.Bytes(bucket, o.Key); sent != o.Size {
			t.Errorf("%q: S3 has sent %d bytes of %d", o.Key, sent, o.Size)
		}
	}
	if n := c.S3.Count(http.MethodGet, bucket, "other/x"); n != 0 {
		t.Error("an object without the prefix was read")
	}
	c.S3.Forget()
	for i := range c.Nodes {
		for _, o := range objects {
			c.read(i, o)
		}
	}
	if all := c.withoutProbes(); len(all) != 0 {
		t.Errorf("clients caused requests to S3: %v", all)
	}
}

// All nodes prewarm the objects of a list, and use its names unchanged. The list comes with the request, or from
// S3.
func TestPrewarmingByList(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newCluster(t, 3, longLeases)
	var names []string
	var objects []pattern.Object
	for i := range 30 {
		names = append(names, fmt.Sprintf("a b+c%%2F&<ü>/%d", i))
		objects = append(objects, c.put(names[i], 10_000, s3test.Meta{}))
	}
	keys, err := json.Marshal(names[:20])
	testkit.Must(t, err)
	if task := c.warm(0, `{"keys":`+string(keys)+`,"bucket":"b"}`); task.State != prewarm.Complete ||
		task.Fetched != 20 || task.Listed.Objects != 20 || len(task.Nodes) != 3 {
		t.Errorf("%+v", task)
	}
	text := strings.Join(names, "\r\n")
	c.S3.Put(pattern.Object{Bucket: bucket, Key: "list", Size: int64(len(text))}, s3test.Meta{Text: text})
	for _, manifest := range []string{"list", "s3://b/list"} {
		task := c.warm(1, `{"bucket":"b","manifest":"`+manifest+`"}`)
		if task.State != prewarm.Complete || task.Failed != 0 || task.Listed.Objects != 30 {
			t.Errorf("%+v", task)
		}
	}
	for _, o := range objects {
		c.fetchedOnce(o)
		c.requests(o.Key, 0, 1)
	}
	if task := c.warm(1, `{"bucket":"b","manifest":"nosuch"}`); task.State != prewarm.Failed || !strings.Contains(task.Reason, "nosuch") {
		t.Errorf("%+v", task)
	}
}

// The node that got the request reads an S3 Inventory, or a manifest of S3 Batch Operations, unchanged from S3.
// Their keys are the keys in S3.
func TestPrewarmingByInventory(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newCluster(t, 3, longLeases)
	const key, encoded = "a b+c%2F&<ü>/", "a+b%2Bc%252F%26%3C%C3%BC%3E/"
	var objects []pattern.Object
	var rows [2]strings.Builder
	for i := range 30 {
		objects = append(objects, c.put(fmt.Sprintf("%s%d", key, i), 10_000, s3test.Meta{}))
		fmt.Fprintf(&rows[i%2], "%q,%q,%q\n", bucket, fmt.Sprintf("%s%d", encoded, i), "10000")
	}
	put := func(key, text string) {
		c.S3.Put(pattern.Object{Bucket: bucket, Key: key, Size: int64(len(text))}, s3test.Meta{Text: text})
	}
	for i := range rows {
		var file strings.Builder
		w := gzip.NewWriter(&file)
		if _, err := w.Write([]byte(rows[i].String())); err != nil || w.Close() != nil {
			t.Fatal(err)
		}
		put(fmt.Sprintf("daily/data/%d.csv.gz", i), file.String())
	}
	const manifest = `{"sourceBucket": %q, "destinationBucket": "arn:aws:s3:::%[1]s", "fileFormat": %q, "fileSchema": "Bucket, Key, Size",
		"files": [{"key": "daily/data/0.csv.gz"}, {"key": "daily/data/1.csv.gz"}]}`
	put("daily/manifest.json", fmt.Sprintf(manifest, bucket, "CSV"))
	put("orc/manifest.json", fmt.Sprintf(manifest, bucket, "ORC"))
	put("other/manifest.json", fmt.Sprintf(manifest, "other", "CSV"))
	put("batch.csv", rows[0].String())
	task := c.warm(0, `{"bucket":"b","manifest":"daily/manifest.json"}`)
	if task.State != prewarm.Complete || task.Fetched != 30 ||
		task.Listed != (prewarm.Listed{Objects: 30, Bytes: 300_000}) || len(task.Nodes) != 3 {
		t.Errorf("%+v", task)
	}
	if task := c.warm(1, `{"bucket":"b","manifest":"s3://b/batch.csv"}`); task.State != prewarm.Complete ||
		task.Cached != 15 || task.Failed != 0 {
		t.Errorf("%+v", task)
	}
	for name, reason := range map[string]string{"orc": "are ORC: choose CSV", "other": `bucket "other"`} {
		task := c.warm(1, `{"bucket":"b","manifest":"`+name+`/manifest.json"}`)
		if task.State != prewarm.Failed || !strings.Contains(task.Reason, reason) {
			t.Errorf("%s: %+v", name, task)
		}
	}
	for _, o := range objects {
		c.fetchedOnce(o)
		c.requests(o.Key, 0, 1)
	}
}

// The others take over the share of a node that fails, also if that node got the request.
func TestPrewarmingSurvivesANode(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for name, failing := range map[string]int{"the one that got the request": 0, "another one": 1} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 3, fastGossip)
			var objects []pattern.Object
			for i := range 60 {
				objects = append(objects, c.put(fmt.Sprintf("%03d", i), 100_000, s3test.Meta{}))
			}
			_, task := c.prewarm(0, http.MethodPost, "", `{"bucket":"b","requests_per_second":5}`)
			progress := func() prewarm.Task {
				_, now := c.prewarm(2, http.MethodGet, "/"+task.ID, "")
				return now
			}
			testkit.Until(t, "each node has read something", func() bool {
				now := progress()
				return len(now.Nodes) == 3 && now.Nodes[0].Objects > 0 && now.Nodes[1].Objects > 0 && now.Nodes[2].Objects > 0
			})
			if now := progress(); now.State != prewarm.Warming || now.Objects == int64(len(objects)) {
				t.Fatalf("too late to fail: %+v", now)
			}
			c.Crash(failing)
			testkit.Until(t, "the task has ended", func() bool { return progress().State.Ended() })
			if now := progress(); now.State != prewarm.Complete || now.Objects != int64(len(objects)) || now.Failed != 0 {
				t.Errorf("%+v", now)
			}
			c.S3.Forget()
			for _, i := range c.Running() {
				for _, o := range objects {
					c.read(i, o)
				}
			}
			// On a busy machine a node may briefly lack a lease. It then revalidates the cached object.
			isRevalidation := func(r s3test.Request) bool {
				return r.Method == http.MethodHead || r.Status == http.StatusNotModified
			}
			if all := slices.DeleteFunc(c.withoutProbes(), isRevalidation); len(all) != 0 {
				t.Errorf("clients caused GETs at S3: %v", all)
			}
		})
	}
}
