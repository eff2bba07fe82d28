// Package setup makes the first files of a node or a cluster, for rookery init: the configurations with new secrets,
// the IAM policy that they need, and the script that creates their queue. It checks the configurations as a node would,
// and never replaces a file.
package setup

import (
	"crypto/rand"
	_ "embed"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/template"

	"rookery/internal/config"
	"rookery/internal/object"
)

// Settings are what a user decides.
type Settings struct {
	Buckets               []string // at least one; they share all other settings
	Region, Endpoint      string
	Hosts                 []string // of the machines; fewer than two for a single node
	Public                bool
	Writes                bool   // the clients' key may upload and delete
	Exclusive             bool   // every write goes through the cluster; needs Writes
	Erase                 bool   // the policy allows erasing versions and lifting legal holds; needs Writes
	Profile               string // the cache profile of a bucket that is not exclusive; "" for none
	TTL                   string // cache.ttl of a bucket without a profile; "" for none
	Account               string // the buckets' account at AWS; only if NeedsQueue
	Memory, Disk, DataDir string
}

// File is a file to write.
type File struct{ Name, About, Text string }

// Path returns the file's path in a directory.
func (f File) Path(dir string) string { return filepath.Join(dir, f.Name) }

//go:embed rookery.yaml.tmpl
var nodeTemplate string

// node has the values of the templates.
type node struct {
	Settings
	Name, Token, GossipKey, ClientSecret string
	Join                                 []string
	Queue                                string // the name of the queue at SQS; "" for none
}

const (
	gossipPort = "7946"
	maxHosts   = 100
)

var (
	bucketName = regexp.MustCompile(`^(\*|(\w+:)?[A-Za-z0-9][\w.-]{0,254})$`) // Ceph puts a tenant before the name
	hostName   = regexp.MustCompile(`^\w[\w.-]{0,252}$`)
	awsZone    = regexp.MustCompile(`^[a-z]{2}(-[a-z]+)+-\d+[a-z]$`)
	bucketKey  = regexp.MustCompile(`buckets\[\d+\]`)
)

// flagOfKey translates the keys in errors of the configuration, in which every bucket must have the index 0.
var flagOfKey = strings.NewReplacer(
	"buckets[0].name", "--bucket", "buckets[0].s3.bucket", "--bucket", "buckets[0].s3.endpoint", "--endpoint",
	"buckets[0].s3.region", "--region", "cache.memory", "--memory", "cache.disk", "--disk",
	"node.data_dir", "--data-dir")

func (s *Settings) check() error {
	for i, bucket := range s.Buckets {
		if !bucketName.MatchString(bucket) || s.Endpoint == "" && strings.Contains(bucket, ":") {
			return fmt.Errorf("--bucket: want the name of a bucket, not %q", bucket)
		}
		if object.HasSpecialSigning(bucket) {
			return fmt.Errorf("--bucket: %s is a directory bucket, which needs another policy and takes no writes: "+
				"write the file by hand, and allow the nodes s3express:CreateSession", bucket)
		}
		if slices.ContainsFunc(s.Buckets[:i], func(other string) bool { return nameOf(other) == nameOf(bucket) }) {
			return fmt.Errorf("--bucket: %s is given twice", nameOf(bucket))
		}
	}
	switch {
	case len(s.Buckets) == 0:
		return errors.New("--bucket: want the name of a bucket")
	case len(s.Hosts) > maxHosts:
		return fmt.Errorf("--nodes: want at most %d machines", maxHosts)
	case strings.Contains(s.Region+s.Endpoint+s.Memory+s.Disk+s.DataDir, "$"):
		return errors.New("a value has a $, which the file would take for a variable")
	}
	for i, host := range s.Hosts {
		_, err := strconv.Atoi(host)
		if err == nil || net.ParseIP(host) == nil && !hostName.MatchString(host) || slices.Contains(s.Hosts[:i], host) {
			return fmt.Errorf("--nodes: want the host name or address of each machine once, without a port, not %q",
				host)
		}
	}
	return s.checkQueue()
}

// Files returns a configuration for each machine, followed by the policy, and by the queue's script if there is one.
func Files(s Settings) (files []File, err error) {
	if err := s.check(); err != nil {
		return nil, err
	}
	if s.Endpoint == "" && awsZone.MatchString(s.Region) { // other stores choose their own names
		return nil, fmt.Errorf("--region: %s is an availability zone; its region is %s",
			s.Region, s.Region[:len(s.Region)-1])
	}
	key := make([]byte, 32)
	rand.Read(key) // never fails
	n := node{
		Settings: s, Token: rand.Text(), ClientSecret: rand.Text(), GossipKey: base64.StdEncoding.EncodeToString(key),
	}
	if s.NeedsQueue() { // the name is new, because two clusters must not share a queue
		n.Queue = "rookery-" + strings.ToLower(rand.Text()[:8])
	}
	files = []File{{Name: "rookery.yaml", About: "the node's configuration"}}
	if len(s.Hosts) > 1 {
		files = nil
		for i, host := range s.Hosts {
			n.Join = append(n.Join, net.JoinHostPort(host, gossipPort))
			files = append(files, File{Name: fmt.Sprintf("node-%d.yaml", i+1), About: "the configuration of " + host})
		}
	}
	for i := range files {
		n.Name = fmt.Sprintf("node-%d", i+1)
		if files[i].Text, err = n.text(); err != nil {
			return nil, err
		}
	}
	files = append(files, File{"iam-policy.json", "the permissions that the nodes need at S3", n.policy()})
	if n.Queue == "" {
		return files, nil
	}
	script, err := n.fill(queueTemplate)
	return append(files, File{"create-queue.sh", "run it with sh, to have S3 send its events to a queue", script}), err
}

// nameOf returns a bucket's name without its tenant, because clients refuse names with a colon.
func nameOf(bucket string) string { return bucket[strings.Index(bucket, ":")+1:] }

func (n *node) fill(layout string) (string, error) {
	var out strings.Builder
	functions := template.FuncMap{"quote": strconv.Quote, "name": nameOf}
	t, err := template.New("").Funcs(functions).Parse(layout)
	if err == nil {
		err = t.Execute(&out, n)
	}
	return out.String(), err
}

// text returns the node's file, or an error if a node would refuse it.
func (n *node) text() (string, error) {
	text, err := n.fill(nodeTemplate)
	if err == nil {
		_, _, err = config.Parse("", []byte(text), func(string) (string, bool) { return "", false })
	}
	if all, ok := errors.AsType[config.Errors](err); ok {
		err = errors.New(flagOfKey.Replace(bucketKey.ReplaceAllString(all[0].Message, "buckets[0]")))
	}
	return text, err
}

// Write creates the files, which only their owner may read. After an error none of them is left.
func Write(dir string, files []File) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for i, f := range files {
		err := create(f.Path(dir), f.Text)
		if err == nil {
			continue
		}
		for _, written := range files[:i] {
			err = errors.Join(err, os.Remove(written.Path(dir)))
		}
		if errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("%s exists: remove it, or give another --dir", f.Path(dir))
		}
		return err
	}
	return nil
}

func create(path, text string) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = file.WriteString(text)
	if err = errors.Join(err, file.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}
