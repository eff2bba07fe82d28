package compat

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// commands checks that everything in the release's --help still exists. It also checks that valid, failing and
// invalid commands keep their exit codes, against nodes of either build.
func (l *lab) commands(t *testing.T) {
	t.Run("help", func(t *testing.T) {
		today := commandLine(t, l.today)
		for name := range commandLine(t, l.release) {
			if !today[name] {
				t.Errorf("gone: rookery %s", name)
			}
		}
	})
	t.Run("exit codes", l.exitCodes)
}

var (
	commandOfHelp = regexp.MustCompile(`^  ([a-z][a-z-]*(?: [a-z][a-z-]*)*)(?:  |$)`)
	flagOfHelp    = regexp.MustCompile(`^  (-[a-z], |    )(--[a-z][a-z0-9-]*)(=?)`)
)

// commandLine returns every command and flag in a build's help, such as "purge --key=". A flag that takes a value
// ends in "=".
func commandLine(t *testing.T, b build) map[string]bool {
	t.Helper()
	all := map[string]bool{}
	unread := []string{""}
	for len(unread) > 0 {
		command := unread[0]
		unread = unread[1:]
		_, text := b.run(t, append(strings.Fields(command), "--help")...)
		section := ""
		for line := range strings.Lines(text) {
			line = strings.TrimRight(line, "\n")
			if strings.HasSuffix(line, ":") && !strings.HasPrefix(line, " ") {
				section = line
			}
			if found := commandOfHelp.FindStringSubmatch(line); section == "Commands:" && found != nil && !all[found[1]] {
				all[found[1]] = true
				unread = append(unread, found[1])
			}
			if found := flagOfHelp.FindStringSubmatch(line); section == "Flags:" && found != nil {
				all[strings.TrimSpace(command+" "+found[2]+found[3])] = true
			}
		}
	}
	if len(all) < 50 {
		t.Fatalf("%s: only %d commands and flags are found in its help", b.name, len(all))
	}
	return all
}

// exit is a command line and its exit code. NODE stands for the flags that name a running node. DIR stands for the
// command's own directory, which contains good.yaml and bad.yaml.
type exit struct {
	code int
	line string
}

var exits = []exit{
	{0, "--version"},
	{0, "--config DIR/good.yaml --test"},
	{0, "migrate DIR/good.yaml"},
	{1, "migrate DIR/none.yaml"},
	{0, "savings NODE --by day"},
	{2, "savings NODE --by year"},
	{0, "warm NODE --bucket kept --prefix a"},
	{1, "warm NODE --bucket nobucket"},
	{0, "try --config DIR/good.yaml /b/a"},
	{0, "try --config DIR/good.yaml --method PUT --json /b/a"},
	{1, "try --config DIR/bad.yaml /b/a"},
	{2, "try --config DIR/good.yaml"},
	{0, "config schema"},
	{0, "completion bash"},
	{2, "completion nothing"},
	{1, "estimate DIR/none"},
	{2, "estimate"},
	{1, "watch kept --endpoint http://ADDRESS:8080"}, // the bucket has no events
	{2, "watch"},
	{0, "reload NODE"},
	{0, "help"},
	{0, "help purge"},
	{0, "init --bucket acme --dir DIR/one"},
	{1, "init --bucket acme --dir DIR/one"}, // it replaces no file
	{0, "init --bucket acme --nodes 192.0.2.1,192.0.2.2,192.0.2.3 --public --disk 20GiB --dir DIR/three"},
	{2, "init acme"},
	{2, "sign --key-id web --secret-file DIR/good.yaml --url https://cdn.example.com --bucket kept --key a --size --ip 192.0.2.1"},
	{0, "init --bucket acme --writes --exclusive --dir DIR/exclusive"},
	{0, "savings NODE --why"},
	{2, "report --cpu soon"},
	{0, "init --bucket acme --memory 2GiB --dir DIR/large"},
	{0, "savings NODE --by client"},
	{1, "warm NODE --bucket kept --prefix nothing/ --check"}, // the selection is empty
	{2, "tail NODE --slower-than soon"},
	{0, "init --bucket acme --cache-profile lakehouse --dir DIR/lakehouse"},
	{2, "init --bucket acme --cache-profile nothing --dir DIR/nothing"},
	{0, "init --bucket acme --ttl 1h --dir DIR/ttl"},
	{2, "init --bucket acme --ttl soon --dir DIR/soon"},
	{0, "init --bucket * --dir DIR/all"},
	{0, "init --bucket acme --cache-profile followed --account 123456789012 --dir DIR/followed"},
	{0, "--help"},
	{2, ""},
	{2, "nothing"},
	{0, "version"},
	{0, "version --json"},
	{2, "version 1"},
	{0, "check --config DIR/good.yaml"},
	{1, "check --config DIR/bad.yaml"},
	{1, "check --config DIR/none.yaml"},
	{2, "check"},
	{1, "serve --config DIR/bad.yaml"},
	{2, "serve"},
	{2, "demo --port many"},
	{2, "demo --nodes many"},
	{0, "certs --dir DIR/pki rook-0 rook-1 --days 3 --also rook.example --ca-days 9"},
	{1, "certs --dir DIR/pki rook-0"},
	{0, "certs --dir DIR/pki rook-0 --force"},
	{2, "certs rook-0"},
	{0, "sign --key-id web --secret-file DIR/good.yaml --url https://cdn.example.com --bucket kept --key a --expires 1m --ip 192.0.2.1"},
	{1, "sign --key-id web --secret-file DIR/none --url https://cdn.example.com --bucket kept --key a"},
	{2, "sign --key-id web --url cdn --bucket kept --key a"},
	{0, "status NODE"},
	{0, "status NODE --json"},
	{1, "status NODE --token wrong"},
	{1, "status --admin http://ADDRESS:1"},
	{2, "status --admin ADDRESS:9080"},
	{0, "ring NODE kept:a"},
	{0, "ring NODE kept:a --offset 67108864 --version-id v1 --json"},
	{1, "ring NODE nobucket:a"},
	{2, "ring NODE kept"},
	{0, "purge NODE --bucket kept --key a --key b"},
	{0, "purge NODE --bucket kept --prefix a --soft --id one --json"},
	{1, "purge NODE --bucket kept --prefix b --id one"},
	{0, "purge NODE --bucket kept --tag a --wait 10s"},
	{0, "purge NODE --all --wait 0"},
	{1, "purge NODE --bucket nobucket"},
	{2, "purge NODE"},
	{2, "purge NODE --bucket kept --prefix="},
	{2, "purge NODE --bucket kept --key a --prefix b"},
	{1, "forget NODE nobody"},
	{2, "forget NODE"},
	{1, "council new NODE"},
	{1, "council new NODE --yes"},
	{2, "council old"},
	{2, "drain NODE --wait=-1s"},
	{0, "drain NODE"},
	{1, "drain NODE"}, // the node has exited
}

// exitCodes runs the commands of each build against nodes of each.
func (l *lab) exitCodes(t *testing.T) {
	s3 := s3test.Start(t)
	s3.Put(pattern.Object{Bucket: "kept", Key: "a", Size: 10}, s3test.Meta{})
	for _, of := range l.both() {
		for _, b := range l.both() {
			n := newNode(t, 0, "server: {address: "+address(0)+", drain: 0s}\n", bucketAt(s3, "kept"))
			n.start(of)
			n.serves(1)
			dir := t.TempDir()
			for name, text := range map[string]string{"good.yaml": "buckets: [{name: b, s3: {bucket: b}, " +
				"auth: {enabled: false}, cache: {profile: strict}}]", "bad.yaml": "bucket: []"} {
				testkit.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
			}
			given := strings.NewReplacer("DIR", dir, "ADDRESS", n.address, "NODE", "--admin "+n.operators("")+" --token "+token)
			for _, e := range exits {
				if b != of && !strings.Contains(e.line, "NODE") {
					continue
				}
				if code, text := b.run(t, strings.Fields(given.Replace(e.line))...); code != e.code {
					t.Errorf("rookery %s, of %s, for a node of %s: exit code %d, want %d\n%s", e.line, b.name, of.name, code, e.code, text)
				}
			}
		}
	}
}
