//go:build linux

package speed

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	"rookery/internal/prewarm"
	"rookery/internal/testkit/nodes"
)

// warmRows returns the rows that count prewarmed objects. nginx is warmed by a GET of each object.
func warmRows() []row {
	return []row{
		{name: "warm-2k", title: "warm, objects of 2 KiB", contenders: eachWarms("2k", 2000), asksOnce: true},
		{name: "warm-1m", title: "warm, objects of 1 MiB", contenders: eachWarms("1m", 64), asksOnce: true},
	}
}

// purgeRows returns the rows that count purged keys. nginx has no purges.
func purgeRows() []row {
	return []row{
		{name: "purge-1", title: "keys, purged one by one", contenders: eachPurges(1, 1)},
		{name: "purge-10000", title: "keys, 10,000 in ten purges", contenders: eachPurges(10, 1000)},
	}
}

// repeatJob runs a contender's job at least once, and until d has passed.
func (c *contender) repeatJob(ctx context.Context, d time.Duration) (answered int64, err error) {
	for end := time.Now().Add(d); err == nil && time.Now().Before(end); {
		began := time.Now()
		var worth int64
		if worth, err = c.job(ctx); err == nil {
			answered += worth
			err = c.load.latencies.RecordValue(time.Since(began).Microseconds())
		}
	}
	return answered, err
}

// eachJob returns contenders that repeat a job.
func eachJob(
	job func(context.Context, *contender) (int64, error),
) func(context.Context, []*server, int) ([]*contender, error) {
	return func(ctx context.Context, servers []*server, clients int) ([]*contender, error) {
		all, err := each(ctx, servers, clients, func() func(client, request int) *target { return nil })
		for _, c := range all {
			c.job = func(ctx context.Context) (int64, error) { return job(ctx, c) }
		}
		return all, err
	}
}

// eachPurges returns contenders that purge new names, and wait until each purge is complete.
func eachPurges(purges, keys int) func(context.Context, []*server, int) ([]*contender, error) {
	return eachJob(func(ctx context.Context, c *contender) (int64, error) {
		for range purges {
			order := map[string]any{"bucket": bucket, "keys": newNames("4k", keys), "wait": "30s"}
			if err := c.servers[0].call(ctx, "purge", order, http.StatusOK, nil); err != nil {
				return 0, err
			}
		}
		return int64(purges * keys), nil
	})
}

// eachWarms returns contenders that fill their caches with new objects.
func eachWarms(kind string, objects int) func(context.Context, []*server, int) ([]*contender, error) {
	return eachJob(func(ctx context.Context, c *contender) (int64, error) {
		names := newNames(kind, objects)
		if s := c.servers[0]; s.admin != "" {
			return int64(objects), s.warm(ctx, names, len(c.load.clients))
		}
		read := func(_, n int) *target { return newWhole("/"+bucket+"/"+names[n], nil) }
		readers := load{clients: c.load.clients, latencies: newLatencies()} // the contender's are those of whole jobs
		return int64(objects), readers.pass(ctx, 0, objects, read)
	})
}

// warm prewarms objects with the highest limits on the rates, and waits for the end.
func (s *server) warm(ctx context.Context, names []string, concurrency int) error {
	order := map[string]any{
		"bucket": bucket, "keys": names, "concurrency": concurrency,
		"requests_per_second": 10_000, "bytes_per_second": 100 << 30,
	}
	var task prewarm.Task
	err := s.call(ctx, "prewarm", order, http.StatusAccepted, &task)
	for err == nil && !task.State.Ended() {
		if err = nodes.Pause(ctx, 20*time.Millisecond); err == nil {
			err = s.call(ctx, "prewarm/"+task.ID, nil, http.StatusOK, &task)
		}
	}
	if err == nil && task.Fetched != int64(len(names)) {
		return fmt.Errorf("prewarming fetched %d of %d objects: %s %v",
			task.Fetched, len(names), task.Reason, task.Errors)
	}
	return err
}

// call sends a request to a node's /admin/cache/path: a POST of order, or a GET if that is nil. It decodes the response
// into result, unless that is nil.
func (s *server) call(ctx context.Context, path string, order map[string]any, status int, result any) error {
	method, body := http.MethodGet, []byte(nil)
	if order != nil {
		method = http.MethodPost
		body, _ = json.Marshal(order) // texts and numbers cannot fail
	}
	url := "http://" + s.admin + "/admin/cache/" + path
	request, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer bench")
	response, err := new(http.Client).Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	switch {
	case err != nil:
		return err
	case response.StatusCode != status:
		return fmt.Errorf("%s: %s: %.300s", path, response.Status, text)
	case result == nil:
		return nil
	}
	return json.Unmarshal(text, result)
}
