// Package stores starts real S3 servers for tests, as processes on loopback with empty storage. .ci/tools installs
// MinIO and versitygw, `.ci/run real-origins` Debian's Ceph and Swift, and .ci/stores the others. Package s3test has
// the S3 that runs in the test's process and fails by script.
package stores

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/certtest"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/ports"
)

// The programs that Start can run.
const (
	MinIO     = "minio"
	Versitygw = "versitygw"
	// OldMinIO is MinIO of February 2024, which evaluates conditions before it checks rights (CVE-2024-36107).
	OldMinIO = "old-minio/bin/minio"
	// These two take keys for paths, also beyond a bucket.
	SeaweedFS = "stores/bin/weed"
	Rclone    = "stores/bin/rclone"
	// Garage needs an access key of "GK" and 24 hex digits, and a secret key of 64.
	Garage = "garage/bin/garage"
	// Ceph is the RADOS Gateway, with one monitor and one OSD that keeps its objects in memory.
	Ceph = "/usr/bin/radosgw"
	// Swift is OpenStack Swift with its S3 middleware. It needs an access key of the form ACCOUNT:USER.
	Swift = "/usr/bin/swift-proxy-server"
)

// Options configure a store.
type Options struct {
	Program string // one of the constants
	// Tools is the folder that has the program. "" means the folder that ROOKERY_REAL_ORIGINS names.
	Tools                string
	AccessKey, SecretKey string // of the root account
	Region               string // "" means the program's default
	Domain               string // if not "", the store also serves each bucket as a host below this domain
	// Users has the secret keys of more accounts, by their access keys. It is for Versitygw and SeaweedFS, where a
	// bucket policy gives them their rights.
	Users map[string]string
	// Policies has the IAM policies of more accounts, by their access keys. They share SecretKey. It is for MinIO.
	Policies map[string]string
	// Tenants has the tenants of more accounts, by their access keys. They share SecretKey. It is for Ceph.
	Tenants map[string]string
	// Dir, if not "", is the empty folder in which MinIO keeps its objects.
	Dir string
	// HTTPS, if not "", is the host and port on which Ceph also listens with Certificate.
	HTTPS       string
	Certificate certtest.Files
	Env         []string // more environment variables, as NAME=VALUE; the store inherits only PATH
}

// Start starts a store that ends with the test, and returns its host and port once it listens. MinIO and Swift may
// answer 503 for a moment longer.
//
// Start skips the test if neither Options.Tools nor ROOKERY_REAL_ORIGINS names a folder.
func Start(t testing.TB, o Options) string {
	t.Helper()
	return Run(t, o).Address
}

// Store is a store's main process.
type Store struct {
	*nodes.Child
	Address string // the host and port
}

// Restart starts a store again that has ended, with its objects and at its address.
func (s *Store) Restart(t testing.TB) {
	t.Helper()
	cmd := exec.Command(s.Cmd.Path, s.Cmd.Args[1:]...)
	cmd.Env, cmd.Dir = s.Cmd.Env, s.Cmd.Dir
	s.Child = nodes.Background(t, cmd)
	s.AwaitListener(t, s.Address)
}

// Run is Start for a test that ends or restarts the store.
func Run(t testing.TB, o Options) *Store {
	t.Helper()
	if o.tools() == "" {
		t.Skip("ROOKERY_REAL_ORIGINS names no directory with " + o.Program + ": make test-real does")
	}
	address, err := ports.TakeAddress()
	testkit.Must(t, err)
	server := map[string]func(testing.TB, string) *exec.Cmd{
		MinIO: o.minio, OldMinIO: o.minio, Versitygw: o.versitygw, SeaweedFS: o.seaweedFS, Rclone: o.rclone,
		Garage: o.garage, Ceph: o.ceph, Swift: o.swift,
	}[o.Program]
	cmd := server(t, address)
	s := &Store{Child: nodes.Background(t, cmd), Address: address}
	s.AwaitListener(t, address)
	switch o.Program {
	case Versitygw:
		o.addToVersitygw(t, address)
	case Garage:
		o.setUpGarage(t, cmd.Dir)
	}
	for access, policy := range o.Policies {
		o.mc(t, address, "ready", "store")
		o.mc(t, address, "admin", "user", "add", "store", access, o.SecretKey)
		o.SetPolicy(t, address, access, policy)
		o.mc(t, address, "admin", "policy", "attach", "store", access, "--user", access)
	}
	return s
}

// SetPolicy replaces the policy of an account in Policies, at the MinIO that Start has started at the address.
func (o Options) SetPolicy(t testing.TB, address, access, policy string) {
	t.Helper()
	file := writeFile(t, t.TempDir(), "policy.json", policy)
	o.mc(t, address, "admin", "policy", "create", "store", access, file)
}

// mc runs MinIO's client, with the alias "store" for the address.
func (o Options) mc(t testing.TB, address string, args ...string) {
	o.Env = []string{"MC_HOST_store=http://" + o.AccessKey + ":" + o.SecretKey + "@" + address}
	o.with("mc").run(t, args...)
}

func (o Options) addToVersitygw(t testing.TB, address string) {
	for access, secret := range o.Users {
		add := o.command(t, "admin", "--access", o.AccessKey, "--secret", o.SecretKey, "--region", o.region(),
			"--endpoint-url", "http://"+address,
			"create-user", "--access", access, "--secret", secret, "--role", "user")
		if out, err := add.CombinedOutput(); err != nil {
			t.Fatalf("create the user %s: %v: %s", access, err, out)
		}
	}
}

func (o Options) minio(t testing.TB, address string) *exec.Cmd {
	dir := cmp.Or(o.Dir, t.TempDir())
	cmd := o.command(t, "server", "--quiet", "--address", address, "--console-address", nodes.FreePort, dir)
	cmd.Env = append(cmd.Env, "MINIO_ROOT_USER="+o.AccessKey, "MINIO_ROOT_PASSWORD="+o.SecretKey,
		"MINIO_DOMAIN="+o.Domain, "MINIO_SITE_REGION="+o.Region, "MINIO_BROWSER=off", "MINIO_UPDATE=off")
	return cmd
}

func (o Options) versitygw(t testing.TB, address string) *exec.Cmd {
	args := []string{"--port", address, "--access", o.AccessKey, "--secret", o.SecretKey, "--region", o.region()}
	if o.Domain != "" {
		args = append(args, "--virtual-domain", o.Domain)
	}
	if len(o.Users) > 0 {
		args = append(args, "--iam-dir", t.TempDir())
	}
	return o.command(t, append(args, "--quiet", "posix", "--sidecar", t.TempDir(), t.TempDir())...)
}

func (o Options) rclone(t testing.TB, address string) *exec.Cmd {
	return o.command(t, "serve", "s3", "--addr", address, "--auth-key", o.AccessKey+","+o.SecretKey, t.TempDir())
}

// seaweedFS runs a master, a volume server, a filer and the S3 gateway in one process. Each has a second port for gRPC.
func (o Options) seaweedFS(t testing.TB, address string) *exec.Cmd {
	host, port, _ := net.SplitHostPort(address)
	args := []string{
		"server", "-dir=" + t.TempDir(), "-ip=" + host, "-ip.bind=" + host, "-filer", "-s3", "-s3.port=" + port,
		"-s3.port.iceberg=0", "-master.telemetry=false", "-master.volumeSizeLimitMB=16", "-volume.max=200",
	}
	for _, flag := range []string{
		"master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc",
		"s3.port.grpc",
	} {
		free, err := ports.TakeAddress()
		testkit.Must(t, err)
		_, port, _ := net.SplitHostPort(free)
		args = append(args, "-"+flag+"="+port)
	}
	if len(o.Users) > 0 {
		args = append(args, "-s3.config="+o.seaweedAccounts(t))
	}
	cmd := o.command(t, args...)
	cmd.Env = append(cmd.Env, "AWS_ACCESS_KEY_ID="+o.AccessKey, "AWS_SECRET_ACCESS_KEY="+o.SecretKey)
	return cmd
}

// seaweedAccounts writes the root account and Users to a file for SeaweedFS, and returns its path.
func (o Options) seaweedAccounts(t testing.TB) string {
	const account = `{"name": %[1]q, "credentials": [{"accessKey": %[1]q, "secretKey": %q}], "actions": [%s]}`
	all := fmt.Sprintf(account, o.AccessKey, o.SecretKey, `"Admin"`)
	for access, secret := range o.Users {
		all += ", " + fmt.Sprintf(account, access, secret, "")
	}
	return writeFile(t, t.TempDir(), "accounts.json", `{"identities": [`+all+`]}`)
}

func (o Options) tools() string { return cmp.Or(o.Tools, os.Getenv("ROOKERY_REAL_ORIGINS")) }

// region returns the region for the programs that need one.
func (o Options) region() string { return cmp.Or(o.Region, "us-east-1") }

// command prepares a run of the program with an empty home, and without the caller's credentials and proxies.
func (o Options) command(t testing.TB, args ...string) *exec.Cmd {
	path := o.Program
	if !filepath.IsAbs(path) {
		path = filepath.Join(o.tools(), path)
	}
	cmd := exec.Command(path, args...)
	cmd.Env = append([]string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir()}, o.Env...)
	return cmd
}

// with returns the options for another program of the same store.
func (o Options) with(program string) Options {
	o.Program = program
	return o
}

// run runs the program to its end and returns its standard output. It ends the test if the program fails.
func (o Options) run(t testing.TB, args ...string) string {
	t.Helper()
	var complaints strings.Builder
	cmd := o.command(t, args...)
	cmd.Stderr = &complaints
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %q: %v: %s%s", o.Program, args, err, out, &complaints)
	}
	return string(out)
}

// writeFile writes a file into a folder, and returns its path.
func writeFile(t testing.TB, dir, name, text string) string {
	t.Helper()
	file := filepath.Join(dir, name)
	testkit.Must(t, os.WriteFile(file, []byte(text), 0o600))
	return file
}
