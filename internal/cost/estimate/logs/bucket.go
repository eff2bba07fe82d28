package logs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/internal/origin/s3client"
)

const (
	// S3 writes many small logs. filesAhead of those with up to smallFile bytes are fetched at the same time.
	filesAhead, smallFile = 32, 512 << 10
	// attempts is how often a request to S3 is sent. Each pause is longer by retryPause.
	attempts, retryPause = 4, 200 * time.Millisecond
)

// Bucket reads logs from S3.
type Bucket struct {
	Name   string
	Client *s3client.Client
}

// Files returns the objects whose names begin with prefix. If prefix is the name of a log, it returns only that one.
func (b Bucket) Files(ctx context.Context, prefix string) Files {
	return func(yield func(File, error) bool) {
		for token, first := "", true; first || token != ""; first = false {
			objects, next, err := b.list(ctx, prefix, token)
			if err != nil {
				yield(File{}, fmt.Errorf("list s3://%s/%s: %w", b.Name, prefix, err))
				return
			}
			for _, o := range objects {
				if o.Size == 0 { // such as the marker of a folder
					continue
				}
				open := func() (io.ReadCloser, error) { return b.open(ctx, o.Name) }
				if !yield(File{"s3://" + b.Name + "/" + o.Name, o.Size, open}, nil) || o.Name == prefix {
					return
				}
			}
			token = next
		}
	}
}

func (b Bucket) list(ctx context.Context, prefix, token string) (objects []object.Listed, next string, err error) {
	q := object.Query{
		Key: object.Key{Bucket: b.Name}, List: object.List{Prefix: prefix, Token: token, MaxKeys: object.MaxListKeys},
	}
	page, err := retried(ctx, func() (*object.Document, error) { return b.Client.Query(ctx, q, s3client.Call{}) })
	if err != nil {
		return nil, "", err
	}
	return s3client.ParseList(string(page.Text))
}

func (b Bucket) open(ctx context.Context, name string) (io.ReadCloser, error) {
	got, err := retried(ctx, func() (*object.Fetched, error) {
		return b.Client.Get(ctx, object.Fetch{Key: object.Key{Bucket: b.Name, Name: name}}, s3client.Call{})
	})
	if err != nil {
		return nil, fmt.Errorf("get s3://%s/%s: %w", b.Name, name, err)
	}
	return got.Body, nil
}

// retried repeats a request after temporary errors.
func retried[T any](ctx context.Context, request func() (T, error)) (T, error) {
	for attempt := 1; ; attempt++ {
		result, err := request()
		if refused, ok := errors.AsType[*object.OriginError](err); !ok || !refused.Temporary() || attempt == attempts {
			return result, err
		}
		if err := pause.For(ctx, time.Duration(attempt)*retryPause); err != nil {
			return result, err
		}
	}
}

// Prefetched returns the same files, and reads the next small ones into memory meanwhile.
func Prefetched(files Files) Files {
	return func(yield func(File, error) bool) {
		var fetches sync.WaitGroup
		defer fetches.Wait()
		var next []File
		for f, err := range files {
			if err != nil {
				yield(f, err)
				return
			}
			if f.Size != Unknown && f.Size <= smallFile {
				f.Open = inMemory(f, &fetches)
			}
			if next = append(next, f); len(next) == filesAhead {
				if !yield(next[0], nil) {
					return
				}
				next = next[1:]
			}
		}
		for _, f := range next {
			if !yield(f, nil) {
				return
			}
		}
	}
}

// inMemory starts to read a file, and returns a function that waits for its content.
func inMemory(f File, fetches *sync.WaitGroup) func() (io.ReadCloser, error) {
	open := sync.OnceValues(func() (io.ReadCloser, error) {
		from, err := f.Open()
		if err != nil {
			return nil, err
		}
		defer from.Close()
		content, err := io.ReadAll(from)
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", f.Name, err)
		}
		return io.NopCloser(bytes.NewReader(content)), nil
	})
	fetches.Go(func() { _, _ = open() }) // the second call gets the results
	return open
}
