package trino

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/ports"
	"rookery/internal/testkit/web"
)

// startPatience is the time for Trino's start. Each catalog loads its connector's classes anew.
const startPatience = 10 * time.Minute

// serverSettings has one writer for each statement, so that the number of files does not depend on the machine.
const serverSettings = `coordinator=true
node-scheduler.include-coordinator=true
node.environment=test
node.id=one
node.bind-ip=127.0.0.1
node.internal-address=127.0.0.1
http-server.http.port=%[1]s
http-server.log.enabled=false
discovery.uri=http://127.0.0.1:%[1]s
query.max-memory-per-node=2500MB
task.max-writer-count=1
`

// server is the URL of a Trino that is both coordinator and worker.
type server string

// startServer starts Trino with the properties of some catalogs, by their names, and with a key for STS. It ends with
// the test.
func startServer(t *testing.T, home string, catalogs map[string]string, sts endpoint) server {
	address := ports.Address(t)
	_, port, _ := net.SplitHostPort(address)
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "etc", "config.properties"), fmt.Sprintf(serverSettings, port))
	for name, properties := range catalogs {
		writeFile(t, filepath.Join(dir, "etc", "catalog", name+".properties"), properties)
	}
	testkit.Must(t, os.Mkdir(filepath.Join(dir, "plugin"), 0o700))
	for _, plugin := range []string{"tpch", "hive", "iceberg", "delta-lake"} {
		testkit.Must(t, os.Symlink(filepath.Join(home, "plugin", plugin), filepath.Join(dir, "plugin", plugin)))
	}
	// The flags for the JVM shorten the start, which is mostly the loading of classes.
	java := exec.Command("java", "-Xmx4G", "-XX:TieredStopAtLevel=1", "-XX:ReservedCodeCacheSize=512M",
		"-XX:+UseParallelGC", "-XX:MetaspaceSize=1G", "-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote",
		"-Dfile.encoding=UTF-8", "-Djava.io.tmpdir="+t.TempDir(), "-Djdk.attach.allowAttachSelf=true",
		"-Dcom.amazonaws.sdk.disableEc2Metadata=true", "-Daws.disableEc2Metadata=true",
		"-Dconfig=etc/config.properties", "-cp", filepath.Join(home, "lib", "*"), "io.trino.server.TrinoServer")
	java.Dir, java.Env = dir, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "AWS_EC2_METADATA_DISABLED=true"}
	java.Env = append(java.Env, "AWS_ACCESS_KEY_ID="+sts.accessKey, "AWS_SECRET_ACCESS_KEY="+sts.secret)
	child, s := nodes.Background(t, java), server("http://"+address)
	wait := testkit.Wait{Patience: startPatience, Every: time.Second}
	wait.UntilNoProblem(t, "Trino runs a query", func() string {
		if !child.Running() {
			t.Fatalf("Trino has ended: %v", java.ProcessState)
		}
		if _, err := s.query(t.Context(), "SELECT count(*) FROM tpch.tiny.region"); err != nil {
			return err.Error()
		}
		return ""
	})
	return s
}

func writeFile(t *testing.T, name, text string) {
	t.Helper()
	testkit.Must(t, os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte(text), 0o600))
}

// run returns the rows of a statement, and ends the test if it fails.
func (s server) run(t *testing.T, statement string) string {
	t.Helper()
	rows, err := s.query(t.Context(), statement)
	if err != nil {
		t.Fatalf("%s: %v", statement, err)
	}
	return rows
}

// query returns the rows of a statement, each as a line of JSON. A session property has the form NAME=VALUE.
func (s server) query(ctx context.Context, statement string, session ...string) (string, error) {
	var rows strings.Builder
	for method, next := http.MethodPost, string(s)+"/v1/statement"; next != ""; method, statement = http.MethodGet, "" {
		got := web.Try(ctx, http.DefaultClient.Do, method, next, web.Body(statement),
			func(r *http.Request) { r.Header = http.Header{"X-Trino-User": {"test"}, "X-Trino-Session": session} })
		if got.Err != nil {
			return "", got.Err
		}
		var page struct {
			NextURI string
			Data    []json.RawMessage
			Error   *struct{ ErrorName, Message string }
		}
		if err := json.Unmarshal(got.Body, &page); err != nil {
			return "", fmt.Errorf("decode a page with the status %d: %w", got.Status, err)
		}
		if page.Error != nil {
			return "", errors.New(cmp.Or(page.Error.Message, page.Error.ErrorName))
		}
		for _, row := range page.Data {
			fmt.Fprintf(&rows, "%s\n", row)
		}
		next = page.NextURI
	}
	return rows.String(), nil
}
