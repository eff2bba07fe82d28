package redis

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"time"

	redigo "github.com/gomodule/redigo/redis"

	"rookery/internal/object"
)

// Connect opens a first connection in the background, so that the first read need not wait for it. It logs a failure.
func (t *Tier) Connect() {
	if !t.addWork() {
		return
	}
	go func() {
		defer t.work.Done()
		if _, err := t.read(object.Key{}); err != nil && !t.isClosed() {
			t.options.Log.Warn("connection to Redis failed", "err", err)
		}
	}()
}

// Report is what Check has found in a Redis that works.
type Report struct {
	RoundTrip time.Duration // of a read, on an open connection
	// NoEviction says that Redis refuses writes when it is full, or has no limit of memory. It is false if the user may
	// not ask.
	NoEviction bool
}

// Check writes a record that expires in a minute, and reads it. It closes the tier if ctx ends first.
func (t *Tier) Check(ctx context.Context) (Report, error) {
	defer context.AfterFunc(ctx, t.Close)()
	key, value := object.Key{Name: rand.Text()}, []byte("rookery check")
	if err := t.write(key, value, time.Minute); err != nil {
		return Report{}, fmt.Errorf("SET: %w", err)
	}
	begun := t.options.Now()
	stored, err := t.read(key)
	if err != nil {
		return Report{}, fmt.Errorf("GETRANGE: %w", err)
	}
	if !bytes.Equal(stored, value) {
		return Report{}, errors.New("GETRANGE does not return what SET has written")
	}
	report := Report{RoundTrip: t.options.Now().Sub(begun)}
	memory, _ := redigo.Bytes(t.client.do("INFO", "memory"))
	report.NoEviction = bytes.Contains(memory, []byte("maxmemory_policy:noeviction")) ||
		bytes.Contains(memory, []byte("\nmaxmemory:0\r"))
	return report, nil
}

// Cure says what to do about an error of Check.
func Cure(err error) string {
	_, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err)
	switch {
	case isUntrusted:
		return "give the CA of Redis's certificate in ca_file, and a host in url that the certificate names"
	case hasCode(err, "WRONGPASS") || hasCode(err, "NOAUTH"):
		return "check username and password_file"
	case hasCode(err, "NOPERM"):
		return "allow the user the commands in docs/features/redis.md, for the names that begin with prefix"
	case hasCode(err, "MOVED"):
		return "this is a Redis Cluster: say cluster: true"
	case hasCode(err, "READONLY"):
		return "this is a replica: name the master in url, or give sentinel"
	case hasCode(err, "OOM"):
		return "Redis is full: give it maxmemory-policy allkeys-lfu"
	}
	return "check the addresses and the password, that Redis runs, and that url begins with rediss:// if it uses TLS"
}
