package straight

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit"
)

// condition is what lies between the clients and the store.
type condition struct {
	hasTLS     bool
	linkDelay  time.Duration // in each direction
	linkRate   int           // bytes a second for all connections together; 0 is no limit
	storeDelay time.Duration
}

var conditions = map[string]condition{
	"HTTP":       {},
	"TLS":        {hasTLS: true},
	"slow link":  {hasTLS: true, linkDelay: 20 * time.Millisecond, linkRate: 10e6},
	"slow store": {hasTLS: true, storeDelay: 500 * time.Millisecond},
}

// client has the commands of a program. In them, FOLDER is the client's folder in the bucket, and FROM and TO are local
// folders.
type client struct {
	name                             string
	files                            int // more than the program transfers at once
	upload, list, copy, read, remove string
}

var clients = []client{
	{
		name: "s5cmd", files: 300, upload: "s5cmd cp FROM/* s3://work/FOLDER/a/", list: "s5cmd ls s3://work/FOLDER/a/",
		copy: "s5cmd cp s3://work/FOLDER/a/* s3://work/FOLDER/b/", read: "s5cmd cp s3://work/FOLDER/b/* TO/",
		remove: "s5cmd rm s3://work/FOLDER/*",
	},
	{
		name: "rclone", files: 100, upload: "rclone copy FROM s3:work/FOLDER/a", list: "rclone lsf s3:work/FOLDER/a",
		copy: "rclone copy s3:work/FOLDER/a s3:work/FOLDER/b", read: "rclone copy s3:work/FOLDER/b TO",
		remove: "rclone delete s3:work/FOLDER",
	},
	{
		name: "aws-cli", files: 30, upload: "aws s3 sync FROM s3://work/FOLDER/a", list: "aws s3 ls s3://work/FOLDER/a/",
		copy: "aws s3 sync s3://work/FOLDER/a s3://work/FOLDER/b", read: "aws s3 sync s3://work/FOLDER/b TO",
		remove: "aws s3 rm --recursive s3://work/FOLDER",
	},
	{
		name: "boto3", files: 30, upload: script + "upload work FOLDER/a/ FROM", list: script + "list work FOLDER/a/",
		copy: script + "copy work FOLDER/a/ FOLDER/b/", read: script + "read work FOLDER/b/ TO",
		remove: script + "delete work FOLDER/",
	},
}

const script = "python testdata/client.py "

func TestStraight(t *testing.T) {
	testkit.Env(t, "ROOKERY_STRAIGHT", "test-straight")
	for name, c := range conditions {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, c)
			for _, one := range clients {
				t.Run(one.name, func(t *testing.T) {
					straight, through := one.work(t, w, w.straight), one.work(t, w, w.through)
					t.Logf("%.1f s straight, %.1f s through the nodes", straight.Seconds(), through.Seconds())
				})
			}
			w.checkStatuses(t)
		})
	}
}

// work runs all commands at an endpoint, checks their results, and returns their time.
func (c *client) work(t *testing.T, w *world, at endpoint) time.Duration {
	from, to, folder := t.TempDir(), t.TempDir(), c.name+"-"+at.name
	for i := range c.files {
		testkit.Must(t, os.WriteFile(filepath.Join(from, fileName(i)), content(i), 0o600))
	}
	names := strings.NewReplacer("FOLDER", folder, "FROM", from, "TO", to)
	run := func(command string) string { return w.run(t, at, names.Replace(command)) }
	began := time.Now()
	run(c.upload)
	if got := strings.Count(run(c.list), "file-"); got != c.files {
		t.Errorf("%s: the list has %d files, want %d", at.name, got, c.files)
	}
	run(c.copy)
	run(c.read)
	run(c.remove)
	took := time.Since(began)
	for i := range c.files {
		if got, err := os.ReadFile(filepath.Join(to, fileName(i))); err != nil || !bytes.Equal(got, content(i)) {
			t.Errorf("%s: got %d bytes of %s (%v), want those that were uploaded", at.name, len(got), fileName(i), err)
		}
	}
	if left := w.run(t, w.straight, "rclone lsf s3:work/"+folder); left != "" {
		t.Errorf("%s: after the deletion the store has %q, want nothing", at.name, left)
	}
	return took
}

func fileName(i int) string { return fmt.Sprint("file-", i) }

// content returns the bytes of a file. The first one is large enough for an upload in parts.
func content(i int) []byte {
	data := make([]byte, 128<<10)
	if i == 0 {
		data = make([]byte, 12<<20)
	}
	_, _ = io.ReadFull(rand.NewChaCha8([32]byte{byte(i), byte(i >> 8)}), data) // it never fails
	return data
}

// run runs a client's command, and returns its output.
func (w *world) run(t *testing.T, at endpoint, command string) string {
	t.Helper()
	args, bin := strings.Fields(command), filepath.Join(os.Getenv("ROOKERY_STRAIGHT_TOOLS"), "straight", "bin")
	cmd := exec.CommandContext(t.Context(), filepath.Join(bin, args[0]), args[1:]...)
	cmd.Env = append(at.credentials(), "PATH="+bin, "HOME="+t.TempDir(), "SSL_CERT_FILE="+w.certificate.Cert,
		"AWS_ENDPOINT_URL="+at.url, "S3_ENDPOINT_URL="+at.url, "RCLONE_CONFIG_S3_ENDPOINT="+at.url,
		"RCLONE_CONFIG_S3_TYPE=s3", "RCLONE_CONFIG_S3_PROVIDER=Minio", "RCLONE_CONFIG_S3_ENV_AUTH=true",
		"RCLONE_TRANSFERS=64", "REQUESTS_CA_BUNDLE="+w.certificate.Cert)
	var failure strings.Builder
	cmd.Stderr = &failure
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %s: %v\n%.2000s", at.name, command, err, failure.String())
	}
	return string(out)
}
