package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rookery/internal/cli/setup"
	"rookery/internal/config"
	"rookery/internal/testkit"
)

func noVariables(string) (string, bool) { return "", false }

func written(t *testing.T, dir, name string) *config.Config {
	t.Helper()
	cfg, warnings, err := config.Load(filepath.Join(dir, name), noVariables)
	if info, _ := os.Stat(filepath.Join(dir, name)); err != nil || len(warnings) > 0 || info.Mode().Perm() != 0o600 {
		t.Fatalf("%s: %v, %v", name, warnings, err)
	}
	return cfg
}

func TestInitWritesAClustersFiles(t *testing.T) {
	dir := t.TempDir()
	args := []string{"init", "--bucket", "s3://007/", "--region", "cn-north-1", "--nodes", "10.0.0.1,b.example,fd00::3", "--dir", dir}
	if r := rookery(t, nil, args...); r.code != exitDone || !strings.Contains(r.stdout, "node-2.yaml: the configuration of b.example") {
		t.Fatalf("%+v", r)
	}
	first, last := written(t, dir, "node-1.yaml"), written(t, dir, "node-3.yaml")
	if c := last.Cluster; c.Founder != first.Node.Name || c.ElectsFounder || c.Expect != 3 || last.Node.Name != "node-3" ||
		!slices.Equal(c.Join, []string{"10.0.0.1:7946", "b.example:7946", "[fd00::3]:7946"}) ||
		!bytes.Equal(c.GossipKey, first.Cluster.GossipKey) || last.Admin.Token != first.Admin.Token {
		t.Errorf("%+v", c)
	}
	if b := first.Buckets[0]; b.S3.Bucket != "007" || !b.Auth.Enabled {
		t.Errorf("%+v", b)
	}
	policy, err := os.ReadFile(filepath.Join(dir, "iam-policy.json"))
	if err != nil || !json.Valid(policy) || !bytes.Contains(policy, []byte(`"arn:aws-cn:s3:::007/*"`)) {
		t.Errorf("%s, %v", policy, err)
	}
	testkit.Must(t, os.Remove(filepath.Join(dir, "node-1.yaml")))
	r := rookery(t, nil, args...)
	if _, err := os.Stat(filepath.Join(dir, "node-1.yaml")); err == nil || !strings.Contains(r.stderr, "node-2.yaml exists") {
		t.Errorf("a second run left a file with other secrets: %+v", r)
	}
	other := t.TempDir()
	rookery(t, nil, "init", "--bucket", "b", "--dir", other)
	if written(t, other, "rookery.yaml").Admin.Token == first.Admin.Token {
		t.Error("the token is not new")
	}
}

func TestInitAsks(t *testing.T) {
	dir := t.TempDir()
	var out bytes.Buffer
	p := &process{
		stdin: strings.NewReader("\ufeffshop\r\n\r\nhttp://127.0.0.1:9000\r\n\r\n1GiB\r\nY\r\n"), stdout: &out, stderr: &out, getenv: noVariables,
	}
	if code := runCommand(t.Context(), []string{"init", "--dir", dir}, p); code != exitDone {
		t.Fatal(&out)
	}
	cfg := written(t, dir, "rookery.yaml")
	if b := cfg.Buckets[0]; b.Name != "shop" || b.Auth.Enabled || cfg.Cache.DiskBytes != 1<<30 || !cfg.Cluster.Alone() {
		t.Errorf("%+v", b)
	}
}

func TestInitNamesTheWrongFlag(t *testing.T) {
	for args, want := range map[string]string{
		"":                           "give --bucket",
		"--bucket a --bucket b/c":    "--bucket",
		"--bucket a --bucket s3://a": "given twice",
		"--bucket a/b":               "--bucket",
		"--bucket b --disk 1":        "--disk",
		"--bucket b --endpoint x":    "--endpoint",
		"--bucket b --nodes 3":       "--nodes",
		"--bucket b --nodes a,a":     "--nodes",
		"--bucket b --nodes a:1,b":   "--nodes",
		"--bucket b --region ${R}":   "variable",

		"--bucket b--use1-az4--x-s3":     "directory bucket",
		"--bucket b --region eu-west-1a": "its region is eu-west-1\n",

		"--bucket t:b":                                  "--bucket",
		"--bucket t:u:b --endpoint http://s":            "--bucket",
		"--bucket t: --endpoint http://s":               "--bucket",
		"--bucket t:b --bucket u:b --endpoint http://s": "--bucket",
	} {
		dir := t.TempDir()
		r := rookery(t, nil, append([]string{"init", "--dir", dir}, strings.Fields(args)...)...)
		if files, _ := os.ReadDir(dir); r.code != exitFailed || !strings.Contains(r.stderr, want) || len(files) > 0 {
			t.Errorf("%s: %+v", args, r)
		}
	}
}

func TestInitAcceptsATenantOfCeph(t *testing.T) {
	dir := t.TempDir()
	rookery(t, nil, "init", "--bucket", "acme:data", "--endpoint", "https://rgw.internal", "--dir", dir)
	if b := written(t, dir, "rookery.yaml").Buckets[0]; b.Name != "data" || b.S3.Bucket != "acme:data" {
		t.Errorf("got the entry %q for the bucket %q, want data for acme:data", b.Name, b.S3.Bucket)
	}
	if got, want := resourcesByAction(t, dir)["s3:GetObject"], "arn:aws:s3::acme:data/*"; got != want {
		t.Errorf("got the resource %q, want %q", got, want)
	}
}

func TestInitKeepsItsBucketClosed(t *testing.T) {
	const tokens = "jwt: {enabled: true, algorithm: HS256, secret: a-secret-of-at-least-thirty-two-bytes}\n"
	for _, flag := range []string{"--public", "--region=eu-central-1"} {
		dir := t.TempDir()
		rookery(t, nil, "init", "--bucket", "b", "--dir", dir, flag)
		text, textErr := os.ReadFile(filepath.Join(dir, "rookery.yaml"))
		policy, policyErr := os.ReadFile(filepath.Join(dir, "iam-policy.json"))
		testkit.Must(t, textErr, policyErr, os.WriteFile(filepath.Join(dir, "later.yaml"), append(text, tokens...), 0o600))
		if b := written(t, dir, "later.yaml").Buckets[0]; b.Auth.JWT.Enabled || b.AnonymousVersions {
			t.Errorf("%s: got tokens %t and anonymous versions %t, want neither", flag, b.Auth.JWT.Enabled, b.AnonymousVersions)
		}
		for _, action := range []string{"Tagging", "VersionTagging", "Attributes", "VersionAttributes"} {
			if !bytes.Contains(policy, []byte(`"s3:GetObject`+action+`"`)) || !json.Valid(policy) {
				t.Errorf("%s: got %s, want JSON that allows s3:GetObject%s", flag, policy, action)
			}
		}
	}
}

func TestInitSetsUpWrites(t *testing.T) {
	rights := strings.Fields("PutObject DeleteObject AbortMultipartUpload ListMultipartUploadParts " +
		"ListBucketMultipartUploads GetObjectAcl PutObjectAcl GetBucketVersioning ListBucketVersions")
	for _, c := range []struct {
		flags, profile string
		writes         bool
	}{
		{"", "", false},
		{"--writes", "", true},
		{"--allow-erase", "", true},
		{"--writes --public", "strict", true},
		{"--exclusive", "exclusive", true},
		{"--writes --exclusive", "exclusive", true},
	} {
		dir := t.TempDir()
		if r := rookery(t, nil, strings.Fields("init --bucket a --bucket s3://b/ --dir "+dir+" "+c.flags)...); r.code != exitDone {
			t.Fatalf("%q: got %+v, want success", c.flags, r)
		}
		buckets := written(t, dir, "rookery.yaml").Buckets
		if len(buckets) != 2 || buckets[1].S3.Bucket != "b" || buckets[0].Auth.SigV4[0].SecretKey != buckets[1].Auth.SigV4[0].SecretKey {
			t.Fatalf("%q: got %+v, want a and b with one key", c.flags, buckets)
		}
		for _, b := range buckets {
			actions := b.Auth.SigV4[0].Actions
			if b.Writes != c.writes || b.Profile != c.profile || slices.Contains(actions, "delete") != c.writes ||
				b.Auth.Public != strings.Contains(c.flags, "public") {
				t.Errorf("got writes %t, profile %q, actions %v and public %t, want %+v", b.Writes, b.Profile, actions, b.Auth.Public, c)
			}
		}
		resources := resourcesByAction(t, dir)
		for _, right := range []string{"s3:DeleteObjectVersion", "s3:PutObjectLegalHold"} {
			if got, want := resources[right] != "", c.flags == "--allow-erase"; got != want {
				t.Errorf("%q: got %s in the policy: %t, want %t", c.flags, right, got, want)
			}
		}
		for _, right := range rights {
			want := "[arn:aws:s3:::a/* arn:aws:s3:::b/*]"
			if strings.Contains(right, "Bucket") {
				want = "[arn:aws:s3:::a arn:aws:s3:::b]"
			}
			if !c.writes {
				want = ""
			}
			if got := resources["s3:"+right]; got != want {
				t.Errorf("%q: got s3:%s on %q, want it on %q", c.flags, right, got, want)
			}
		}
	}
}

// resourcesByAction reads the IAM policy in a directory.
func resourcesByAction(t *testing.T, dir string) map[string]string {
	t.Helper()
	var policy struct {
		Statement []struct{ Action, Resource any }
	}
	text, err := os.ReadFile(filepath.Join(dir, "iam-policy.json"))
	testkit.Must(t, err, json.Unmarshal(text, &policy))
	resources := map[string]string{}
	for _, s := range policy.Statement {
		for action := range strings.FieldsSeq(strings.Trim(fmt.Sprint(s.Action), "[]")) {
			resources[action] = fmt.Sprint(s.Resource)
		}
	}
	return resources
}

func TestInitAsksAboutWrites(t *testing.T) {
	for replies, want := range map[string]string{"": "false ", "n\ny\n": "false ", "y\n\n": "true ", "y\ny\n": "true exclusive"} {
		dir := t.TempDir()
		var out bytes.Buffer
		p := &process{stdin: strings.NewReader("a, b\n\n\n\n\n\n" + replies), stdout: &out, stderr: &out, getenv: noVariables}
		if code := runCommand(t.Context(), []string{"init", "--dir", dir}, p); code != exitDone {
			t.Fatal(&out)
		}
		b := written(t, dir, "rookery.yaml").Buckets[1]
		if got := fmt.Sprintf("%t %s", b.Writes, b.Profile); got != want {
			t.Errorf("%q: got writes and profile %q, want %q", replies, got, want)
		}
	}
}

func TestInitWarnsThatACLsHideNothing(t *testing.T) {
	for flags, want := range map[string]bool{"--public --writes": true, "--public --exclusive": true, "--public": false, "--writes": false} {
		r := rookery(t, nil, append([]string{"init", "--bucket", "b", "--dir", t.TempDir()}, strings.Fields(flags)...)...)
		if r.code != 0 || strings.Contains(r.stderr, "private ACL") != want {
			t.Errorf("%s: got %+v, want a warning: %t", flags, r, want)
		}
	}
}

func TestInitTakesTheMemoryFromItsFlagOrItsDialogue(t *testing.T) {
	const before = "shop\n\n\n\n1GiB\n\n\n"
	for _, c := range []struct{ flags, replies, want string }{
		{"--bucket shop", "", "512MiB"},
		{"--bucket shop --memory 16GiB", "", "16GiB"},
		{"", before, "512MiB"},
		{"", before + "3GiB\r\n", "3GiB"},
		{"--memory 1GiB", before + "\n", "1GiB"},
		{"", before + "\n", setup.ProposeMemory(os.DirFS("/"))},
	} {
		var out bytes.Buffer
		dir, p := t.TempDir(), &process{stdin: strings.NewReader(c.replies), stdout: &out, stderr: &out, getenv: noVariables}
		runCommand(t.Context(), append([]string{"init", "--dir", dir}, strings.Fields(c.flags)...), p)
		if text, _ := os.ReadFile(filepath.Join(dir, "rookery.yaml")); !strings.Contains(string(text), `memory: "`+c.want) {
			t.Errorf("%+v: got\n%s\n%s", c, text, &out)
		}
	}
}

func TestInitWritesTheChoiceOfItsFlagsOrItsDialogue(t *testing.T) {
	const readOnly, writes, exclusive = "shop\n\n\n\n\n\nn\n\n", "shop\n\n\n\n\n\ny\nn\n\n", "shop\n\n\n\n\n\ny\ny\n\n"
	choice := regexp.MustCompile(`(?m)^ +(?:profile: |ttl: )(\w+)`)
	for _, c := range []struct {
		flags, replies, want string
		isWarned             bool
	}{
		{flags: "--bucket shop"},
		{flags: "--bucket shop --writes"},
		{flags: "--bucket shop --ttl 7d", want: "7d"},
		{flags: "--bucket shop --ttl 10m --writes", want: "10m", isWarned: true},
		{flags: "--bucket shop --public", want: "strict"},
		{flags: "--bucket shop --writes --public", want: "strict"},
		{flags: "--bucket shop --public --ttl 1h", want: "1h"},
		{flags: "--bucket shop --public --cache-profile immutable", want: "immutable"},
		{flags: "--bucket shop --cache-profile followed --account 111122223333 --writes", want: "followed", isWarned: true},
		{flags: "--bucket shop --exclusive", want: "exclusive"},
		{flags: "--bucket shop --cache-profile exclusive", want: "exclusive"},
		{flags: "--bucket shop --cache-profile exclusive --exclusive", want: "exclusive"},
		{flags: "--bucket shop --cache-profile immutable", want: "immutable"},
		{flags: "--bucket shop --cache-profile lakehouse", want: "lakehouse"},
		{flags: "--bucket shop --cache-profile strict --writes", want: "strict"},
		{replies: readOnly},
		{replies: readOnly + "\nstrict\n"},
		{replies: readOnly + "Yes\nstrict\n"},
		{replies: readOnly + "n\nstrict\n"},
		{replies: readOnly + "Lakehouse\r\n", want: "lakehouse"},
		{replies: readOnly + "exclusive\nstrikt\nstrict\n", want: "strict"},
		{replies: readOnly + "60\n0s\n2000d\n1H\r\n", want: "1h"},
		{replies: writes},
		{replies: writes + "5m\n", want: "5m", isWarned: true},
		{replies: writes + "immutable\n", want: "immutable"},
		{replies: exclusive + "strict\n", want: "exclusive"},
		{flags: "--cache-profile strict", replies: readOnly + "\n", want: "strict"},
		{flags: "--cache-profile strict", replies: readOnly + "none\nstrict\n"},
		{flags: "--cache-profile strict", replies: readOnly + "1h\n", want: "1h"},
		{flags: "--ttl 2h", replies: readOnly + "\n", want: "2h"},
		{flags: "--ttl 2h", replies: readOnly + "none\n"},
		{flags: "--ttl 2h", replies: readOnly + "immutable\n", want: "immutable"},
	} {
		var out bytes.Buffer
		dir, p := t.TempDir(), &process{stdin: strings.NewReader(c.replies), stdout: &out, stderr: &out, getenv: noVariables}
		if code := runCommand(t.Context(), append([]string{"init", "--dir", dir}, strings.Fields(c.flags)...), p); code != exitDone {
			t.Fatalf("%+v: got %s", c, &out)
		}
		got := ""
		for _, found := range choice.FindAllSubmatch(testkit.ReadFile(t, filepath.Join(dir, "rookery.yaml")), -1) {
			got += string(found[1])
		}
		isWarned, offersATTL := strings.Contains(out.String(), "stay unseen"), strings.Contains(out.String(), "as --ttl 1h would")
		if got != c.want || isWarned != c.isWarned || offersATTL != (c.want == "" || strings.HasSuffix(c.flags, "--public")) {
			t.Errorf("got the choice %q and\n%s\nwant %+v", got, &out, c)
		}
	}
}

func TestInitRefusesAWrongChoice(t *testing.T) {
	for _, flags := range []string{
		"--cache-profile lake", "--cache-profile strict --exclusive", "--ttl 60", "--ttl 0s", "--ttl=-1h", "--ttl 366d",
		"--ttl 1h}", "--ttl 1h --exclusive", "--ttl 1h --cache-profile strict",
	} {
		r := rookery(t, nil, append([]string{"init", "--bucket", "b", "--dir", t.TempDir()}, strings.Fields(flags)...)...)
		if r.code != exitUsage || !strings.Contains(r.stderr, flags[:len("--ttl")]) {
			t.Errorf("%s: got %+v, want a refusal that names the flag", flags, r)
		}
	}
}
