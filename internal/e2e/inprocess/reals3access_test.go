package inprocess

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go"

	"rookery/internal/config"
	"rookery/internal/lib/pattern"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/stores"
)

// The accounts of the real S3. Root owns the buckets, Alice may do everything in one of them, and Bob only list it.
const (
	realS3Name             = "s3.acme.test"
	realBucket             = "acme"
	rootKey, rootSecret    = "AKROOT", "a secret of the bucket's owner"
	aliceKey, aliceSecret  = "AKALICE", "a secret of Alice"
	bobKey, bobSecret      = "AKBOB", "a secret of Bob"
	realRegion, realPolicy = "eu-central-1", `{"Version": "2012-10-17", "Statement": [
	{"Effect": "Allow", "Principal": {"AWS": ["AKALICE"]}, "Action": "s3:*", "Resource": ["arn:aws:s3:::acme", "arn:aws:s3:::acme/*"]},
	{"Effect": "Allow", "Principal": {"AWS": ["AKBOB"]}, "Action": "s3:ListBucket", "Resource": "arn:aws:s3:::acme"}]}`
)

// realS3 is versitygw, in a process of its own behind a proxy that counts the bytes of its answers.
type realS3 struct {
	address string // of the proxy
	bytes   atomic.Int64
}

func startRealS3(t *testing.T) *realS3 {
	t.Helper()
	address := stores.Start(t, stores.Options{
		Program: stores.Versitygw, AccessKey: rootKey, SecretKey: rootSecret, Region: realRegion, Domain: realS3Name,
		Users: map[string]string{aliceKey: aliceSecret, bobKey: bobSecret},
	})
	s := &realS3{}
	s.listen(t, address)
	return s
}

// listen starts the proxy. Its connections end with the S3.
func (s *realS3) listen(t *testing.T, to string) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.Must(t, err)
	t.Cleanup(func() { ln.Close() })
	s.address = ln.Addr().String()
	go func() {
		for {
			client, err := ln.Accept()
			if err != nil {
				return
			}
			server, err := net.Dial("tcp", to)
			if err != nil {
				client.Close()
				continue
			}
			go func() { // S3 may refuse an upload before it has read the body
				_, _ = io.Copy(server, client)
				_ = server.(*net.TCPConn).CloseWrite()
			}()
			go func() {
				_, _ = io.Copy(io.MultiWriter(client, s), server)
				client.Close()
				server.Close()
			}()
		}
	}()
}

func (s *realS3) Write(p []byte) (int, error) {
	s.bytes.Add(int64(len(p)))
	return len(p), nil
}

// clientAt returns an SDK client for which S3's name leads to an address.
func clientAt(t *testing.T, address, access, secret string, pathStyle bool) *s3.Client {
	transport := &http.Transport{DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, network, address)
	}}
	t.Cleanup(transport.CloseIdleConnections)
	return s3.New(s3.Options{
		Region: realRegion, Credentials: credentials.NewStaticCredentialsProvider(access,
			secret, ""), BaseEndpoint: aws.String("http://" + realS3Name),
		UsePathStyle: pathStyle, RetryMaxAttempts: 1, HTTPClient: &http.Client{Transport: transport},
	})
}

// newRealCluster returns nodes in front of a real S3, which decides about their clients.
func newRealCluster(t *testing.T) (*testCluster, *realS3) {
	t.Helper()
	origin := startRealS3(t)
	root := clientAt(t, origin.address, rootKey, rootSecret, true)
	stores.CreateBucket(t, root, realBucket)
	_, err := root.PutBucketPolicy(t.Context(), &s3.PutBucketPolicyInput{Bucket: aws.String(realBucket), Policy: aws.String(realPolicy)})
	testkit.Must(t, err)
	return newCluster(t, 2, func(cfg *config.Config, o *run.Options) {
		fastGossip(cfg, o)
		b := &cfg.Buckets[0]
		b.Name = realBucket
		b.PathPrefix = "/" + realBucket
		b.Writes = true
		b.S3.Bucket = realBucket
		b.S3.Region = realRegion
		b.S3.Endpoint = "http://" + origin.address
		b.S3.Anonymous, b.S3.AccessKey, b.S3.SecretKey = false, rootKey, rootSecret
		b.Auth = config.BucketAuth{Enabled: true, S3: config.S3Access{Enabled: true, Hosts: []string{realS3Name}, Remember: time.Minute}}
		cfg.Server.Domain = realS3Name
	}), origin
}

func codeOf(err error) string {
	if apiErr, ok := errors.AsType[smithy.APIError](err); ok {
		return apiErr.ErrorCode()
	}
	return ""
}

// TestRealS3DecidesAboutClients uses the SDK, for which S3's name leads to the nodes.
func TestRealS3DecidesAboutClients(t *testing.T) {
	c, origin := newRealCluster(t)
	o := pattern.Object{Bucket: realBucket, Key: "a b/k+ü", Version: "1", Size: 3 * mib}
	put := func(client *s3.Client) error {
		_, err := client.PutObject(t.Context(), &s3.PutObjectInput{
			Bucket: aws.String(realBucket), Key: &o.Key, Body: bytes.NewReader(o.Bytes(0, o.Size)),
			Metadata: map[string]string{"colour": "blue"},
		})
		return err
	}
	read := func(client *s3.Client, ranged string) error {
		from, to := int64(0), o.Size
		in := &s3.GetObjectInput{Bucket: aws.String(realBucket), Key: &o.Key}
		if ranged != "" {
			in.Range, from, to = &ranged, 10, 100
		}
		got, err := client.GetObject(t.Context(), in)
		if err != nil {
			return err
		}
		defer got.Body.Close()
		_, err = o.CheckReader(got.Body, from, to)
		return err
	}
	for _, pathStyle := range []bool{true, false} {
		at := func(i int, access, secret string) *s3.Client {
			return clientAt(t, c.Address(i), access, secret, pathStyle)
		}
		for _, version := range []string{"1", "2"} {
			o.Version = version
			testkit.Must(t, put(at(0, aliceKey, aliceSecret)))
			for i := range c.Nodes { // the second one has the former version
				if err := read(at(i, aliceKey, aliceSecret), ""); err != nil {
					t.Errorf("version %s through node %d: %v", version, i, err)
				}
			}
		}
		before := origin.bytes.Load()
		for i := range c.Nodes {
			for _, ranged := range []string{"", "bytes=10-99"} {
				if err := read(at(i, aliceKey, aliceSecret), ranged); err != nil {
					t.Error(err)
				}
				if err := read(at(i, bobKey, bobSecret), ranged); codeOf(err) != "AccessDenied" {
					t.Errorf("Bob reads a cached object: %v", err)
				}
				if err := read(at(i, aliceKey, "another secret"), ranged); codeOf(err) != "SignatureDoesNotMatch" {
					t.Errorf("a wrong secret: %v", err)
				}
			}
			if err := put(at(i, bobKey, bobSecret)); codeOf(err) != "AccessDenied" {
				t.Errorf("Bob writes: %v", err)
			}
		}
		if spent := origin.bytes.Load() - before; spent > 32<<10 {
			t.Errorf("hits cost %d bytes of S3", spent)
		}
		c.changeBehindTheCluster(t, origin, &o, func() error { return read(at(1, aliceKey, aliceSecret), "") })
		c.listAndDelete(t, at)
	}
}

// changeBehindTheCluster writes an object directly to S3. S3's answer to the client's own request reveals the
// change.
func (c *testCluster) changeBehindTheCluster(t *testing.T, origin *realS3, o *pattern.Object, read func() error) {
	o.Version = "3"
	direct := clientAt(t, origin.address, rootKey, rootSecret, true)
	if _, err := direct.PutObject(t.Context(),
		&s3.PutObjectInput{Bucket: aws.String(realBucket), Key: &o.Key, Body: bytes.NewReader(o.Bytes(0, o.Size))}); err != nil {
		t.Fatal(err)
	}
	if err := read(); err != nil {
		t.Errorf("an object that was changed at S3: %v", err)
	}
}

// listAndDelete uses requests that the nodes only pass on.
func (c *testCluster) listAndDelete(t *testing.T, at func(i int, access, secret string) *s3.Client) {
	bucket := aws.String(realBucket)
	for _, who := range [][2]string{{aliceKey, aliceSecret}, {bobKey, bobSecret}} {
		list, err := at(0, who[0], who[1]).ListObjectsV2(t.Context(), &s3.ListObjectsV2Input{Bucket: bucket})
		if err != nil || len(list.Contents) != 1 {
			t.Errorf("a list for %s: %+v, %v", who[0], list, err)
			continue
		}
		deleted, err := at(0, who[0], who[1]).DeleteObjects(t.Context(),
			&s3.DeleteObjectsInput{Bucket: bucket, Delete: &types.Delete{Objects: []types.ObjectIdentifier{{Key: aws.String("nosuch")}}}})
		if isAlice := who[0] == aliceKey; isAlice != (err == nil && len(deleted.Errors) == 0) {
			t.Errorf("%s deletes: %+v, %v", who[0], deleted, err)
		}
	}
	alice := at(0, aliceKey, aliceSecret)
	if _, err := alice.HeadBucket(t.Context(), &s3.HeadBucketInput{Bucket: bucket}); err != nil {
		t.Error(err)
	}
	key := aws.String("a b/k+ü")
	if _, err := alice.DeleteObject(t.Context(), &s3.DeleteObjectInput{Bucket: bucket, Key: key}); err != nil {
		t.Error(err)
	}
	_, err := at(1, aliceKey, aliceSecret).HeadObject(t.Context(), &s3.HeadObjectInput{Bucket: bucket, Key: key})
	if codeOf(err) != "NotFound" {
		t.Errorf("a deleted object: %v", err)
	}
}
