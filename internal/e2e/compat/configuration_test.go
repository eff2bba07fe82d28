package compat

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/goccy/go-yaml"

	"rookery/internal/testkit"
	"rookery/internal/testkit/certtest"
)

// configuration checks that both builds accept each key in the release's manual, and that `rookery check` prints
// the same effective configuration. A file that today's build refuses first gets the lines of the upgrade steps.
func (l *lab) configuration(t *testing.T) {
	dir := t.TempDir()
	keys, files := l.files(t, dir)
	differences := &differences{in: map[string][]string{}}
	var all sync.WaitGroup
	next := make(chan string)
	for range 2 {
		all.Go(func() {
			for file := range next {
				l.compare(t, file, differences)
			}
		})
	}
	named := map[string]bool{}
	for _, file := range files {
		var content any
		testkit.Must(t, yaml.Unmarshal([]byte(read(t, file)), &content))
		for path := range flatten(content) {
			for ; path != ""; path = path[:max(0, strings.LastIndexAny(path, ".["))] {
				named[path] = true
			}
		}
		next <- file
	}
	close(next)
	all.Wait()
	for _, key := range keys {
		if !named[key] {
			t.Errorf("%s is in no file that was compared", key)
		}
	}
	for _, s := range statements {
		if _, isUsed := differences.refusals.Load(s.refusal); !isUsed {
			t.Errorf("no file is refused with %q", s.refusal)
		}
	}
	for what, in := range differences.in {
		t.Errorf("%s\n\tin %d files, the first: %s", what, len(in), read(t, slices.Min(in)))
	}
	t.Logf("%d keys in %d files", len(keys), len(files))
}

// differences records what differs between the builds, and in which files.
type differences struct {
	refusals sync.Map // its keys are the refusals of statements that some file has caused

	mu sync.Mutex
	in map[string][]string
}

func (d *differences) add(file, format string, arguments ...any) {
	d.mu.Lock()
	defer d.mu.Unlock()
	what := fmt.Sprintf(format, arguments...)
	d.in[what] = append(d.in[what], file)
}

// compare checks one file with both builds.
func (l *lab) compare(t *testing.T, file string, d *differences) {
	got, now, warnings := l.checkUpgraded(t, file, d)
	code, released, warned := l.release.check(t, file)
	const noProgram = "executable file not found" // ffmpeg or rookery-vips, which check looks for after all keys
	if strings.Contains(warned, noProgram) {
		if got != code || !strings.Contains(warnings, noProgram) {
			d.add(file, "exit code %d, want %d for the missing program: %s", got, code, warnings)
		}
		return
	}
	if code != 0 {
		d.add(file, "the release refuses the file, or a line of the upgrade steps: %s", warned)
		return
	}
	if got != 0 {
		d.add(file, "refused, exit code %d: %s", got, warnings)
		return
	}
	for path, value := range released {
		got, there := now[path]
		if !there && isUnsetWindow(t, file, path) || lacksZerosOfProfile(now, path, value) {
			continue
		}
		if !there {
			d.add(file, "%s: the release says %q, today's build nothing", path, value)
		} else if got != value {
			d.add(file, "%s: the release says %q, today's build %q", path, value, got)
		}
	}
	for line := range strings.Lines(warnings) {
		if strings.HasPrefix(line, "note: each read is revalidated") && strings.Contains(warned, "note: S3 confirms") {
			continue // the release has the same note in other words
		}
		const noEffect = ": has no effect: " // the advice after it changes with what the product can do
		if key, _, isUnused := strings.Cut(line, noEffect); isUnused && strings.Contains(warned, key+noEffect) {
			continue
		}
		if !strings.Contains(warned, line) {
			d.add(file, "a new warning: %s", line)
		}
	}
}

// checkUpgraded checks a file with today's build. If that asks for lines, it adds them to the file, and returns the
// results of a second run.
func (l *lab) checkUpgraded(t *testing.T, file string, d *differences) (int, map[string]string, string) {
	code, effective, output := l.today.check(t, file)
	if code == 0 {
		return code, effective, output
	}
	for _, s := range addStatements(t, file, output) {
		d.refusals.Store(s.refusal, true)
	}
	return l.today.check(t, file)
}

// lacksZerosOfProfile reports whether today's values of a path are the release's without a profile's own default of 0s.
// Today's build does not print that, because the key would also override the profile's other settings.
func lacksZerosOfProfile(now map[string]string, path, released string) bool {
	others := slices.DeleteFunc(strings.Fields(released), func(value string) bool { return value == "0s" })
	return now["buckets[].cache.profile"] != "" && strings.HasSuffix(path, ".freshness.default") &&
		slices.Equal(others, strings.Fields(now[path]))
}

// isUnsetWindow reports whether a path is a stale_while_revalidate that the file does not set. The release prints its
// default, but today's build does not, because beside ttl the key applies only if it is set.
func isUnsetWindow(t *testing.T, file, path string) bool {
	var content any
	if !strings.HasSuffix(path, ".freshness.stale_while_revalidate") ||
		yaml.Unmarshal([]byte(read(t, file)), &content) != nil {
		return false
	}
	_, isSet := flatten(content)[path]
	return !isSet
}

// position matches the line and the column in a message, which differ once the file has more keys.
var position = regexp.MustCompile(`(?m)^:\d+:\d+: `)

// check returns the exit code, the effective configuration by its paths, and the warnings
// and errors.
func (b build) check(t *testing.T, file string) (int, map[string]string, string) {
	code, out, errs := b.output(t, "check", "--config", file)
	var effective any
	if err := yaml.Unmarshal([]byte(out), &effective); err != nil {
		return -1, nil, err.Error()
	}
	return code, flatten(effective), position.ReplaceAllString(strings.ReplaceAll(errs, file, ""), "")
}

// flatten returns the values of a document by their paths. The items of a list share one path.
func flatten(value any) map[string]string {
	all := map[string]string{}
	var walk func(path string, value any)
	walk = func(path string, value any) {
		switch value := value.(type) {
		case map[string]any:
			for key, child := range value {
				walk(strings.TrimPrefix(path+"."+key, "."), child)
			}
		case []any:
			for _, child := range value {
				walk(path+"[]", child)
			}
		default:
			all[path] += fmt.Sprintf("%v ", value)
		}
	}
	walk("", value)
	return all
}

// files uses the release to write a configuration for each row of its manual, and adds files for what that leaves
// out. It returns the manual's keys and the files.
func (l *lab) files(t *testing.T, dir string) (keys, files []string) {
	t.Helper()
	const kit, configPackage = "testdata/files.go.txt", "internal/config"
	testkit.Must(t, os.WriteFile(filepath.Join(l.source, configPackage, "compat_files_test.go"), []byte(read(t, kit)), 0o600))
	t.Setenv("ROOKERY_COMPAT_FILES", dir)
	inSource(t, l.source, "go", "test", "-vet=off", "-count=1", "-run", "^TestWriteFiles$", "./"+configPackage)
	testkit.Must(t, json.Unmarshal([]byte(read(t, filepath.Join(dir, "keys.json"))), &keys))
	for i, text := range strings.Split(read(t, "testdata/more.yaml"), "---\n") {
		testkit.Must(t, os.WriteFile(filepath.Join(dir, fmt.Sprintf("more-%d.yaml", i)), []byte(text), 0o600))
	}
	files, err := filepath.Glob(filepath.Join(dir, "*.yaml"))
	if err != nil || len(files) < 150 {
		t.Fatalf("%d files, %v", len(files), err)
	}
	here := strings.NewReplacer("/tls/admin.", dir+"/tls.", "/tls/", dir+"/", "/keys/", dir+"/", "DIR", dir,
		"/secrets/s3/", dir+"/", "/secrets/hf/", dir+"/", "/secrets/", dir+"/", "/etc/rookery/minio-", dir+"/", "/etc/rookery/opa-", dir+"/",
		"/etc/rookery/hub-", dir+"/", "/mnt/", dir+"/", "/var/run/secrets/kubernetes.io/serviceaccount/", dir+"/",
		"/etc/rookery/ca.pem", dir+"/ca.pem", `"c"`, `"`+dir+`/tls.crt"`, `"key":"k"`, `"key":"`+dir+`/tls.key"`,
		`"client_ca":"ca"`, `"client_ca":"`+dir+`/clients.crt"`,
		`"/c"`, `"`+dir+`/tls.crt"`, `"/k"`, `"`+dir+`/tls.key"`, `"/a"`, `"`+dir+`/ca.crt"`)
	for _, file := range files {
		testkit.Must(t, os.WriteFile(file, []byte(here.Replace(read(t, file))), 0o600))
	}
	l.writeKeys(t, dir)
	return keys, files
}

// writeKeys makes the keys and certificates that the files name.
func (l *lab) writeKeys(t *testing.T, dir string) {
	t.Helper()
	host, err := os.Hostname() // the default name of a node
	testkit.Must(t, err)
	if code, text := l.release.run(t, "certs", "--dir", dir, "--also", host, "tls", "operators"); code != 0 {
		t.Fatal(text)
	}
	rsaKey, err := rsa.GenerateKey(rand.Reader, 2048)
	testkit.Must(t, err)
	ecdsaKey, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	testkit.Must(t, err)
	ed25519Key, _, err := ed25519.GenerateKey(rand.Reader)
	testkit.Must(t, err)
	files := map[string]string{"gossip": gossipKey + "\n", "ca.pem": read(t, filepath.Join(dir, "ca.crt"))}
	clients := certtest.NewCA(t, "clients")
	files["clients.crt"], files["clients.crl"] = string(certtest.PEM(clients)), string(clients.List(t, time.Now().Add(24*time.Hour)))
	files["credentials"] = "[default]\naws_access_key_id = AKIA\naws_secret_access_key = s3cret\n"
	files["ci-token"] = "c1-t0k3n\n"
	for _, name := range []string{
		"admin-token", "jwt-secret", "opa-token", "shop-key", "url-key", "redis-password", "redis-secret", "session-key", "token",
	} {
		files[name] = name + longSecret + "\n"
	}
	for name, key := range map[string]any{"rsa.pem": rsaKey.Public(), "ecdsa.pem": ecdsaKey.Public(), "ed25519.pem": ed25519Key} {
		der, err := x509.MarshalPKIXPublicKey(key)
		testkit.Must(t, err)
		files[name] = string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der}))
	}
	for name, text := range files {
		testkit.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
}

func read(t *testing.T, file string) string {
	t.Helper()
	text := testkit.ReadFile(t, file)
	return string(text)
}
