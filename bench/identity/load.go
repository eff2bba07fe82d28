package identity

import (
	"context"
	"fmt"
	"net/http"
	"strconv"

	"rookery/bench/rounds"
)

// load has the clients' requests.
type load struct {
	options options
	server  *process // its lines are the tokens of the subjects
}

// fill reads every object twice from both buckets, so that all later reads are hits.
func (l *load) fill(ctx context.Context) error {
	for _, bucket := range []string{open, guarded} {
		for range 2 {
			for n := range l.options.objects * l.options.subjects {
				path, header := l.request(bucket, n)
				response, err := l.server.send(ctx, path, header)
				if err != nil {
					return err
				}
				if response.StatusCode != http.StatusOK || int64(len(response.Body)) != l.options.bytes {
					return fmt.Errorf("%s: %d, %d bytes", path, response.StatusCode, len(response.Body))
				}
			}
		}
	}
	response, err := l.server.send(ctx, "/"+guarded+"/0/0", nil)
	if err == nil && response.StatusCode != http.StatusForbidden {
		err = fmt.Errorf("without a token: %d", response.StatusCode)
	}
	return err
}

// hits returns rounds of hits in one of the buckets.
func (l *load) hits(bucket string) rounds.Way {
	return l.server.cpuTime(func(ctx context.Context) error {
		return rounds.Clients(l.options.clients, l.options.requests, func(n int) error {
			path, header := l.request(bucket, n)
			return l.server.hit(ctx, path, header, l.options.bytes)
		})
	})
}

// request returns the path of an object and, for the guarded bucket, a header with its subject's token.
func (l *load) request(bucket string, n int) (path string, header http.Header) {
	subject := n % l.options.subjects
	if bucket == guarded {
		header = l.bearer(subject)
	}
	name := strconv.Itoa(n / l.options.subjects % l.options.objects)
	return "/" + bucket + "/" + strconv.Itoa(subject) + "/" + name, header
}

func (l *load) bearer(subject int) http.Header {
	return http.Header{"Authorization": {"Bearer " + l.server.lines[subject]}}
}
