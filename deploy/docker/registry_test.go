package main

import (
	"bytes"
	"debug/elf"
	"encoding/base64"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"golang.org/x/crypto/bcrypt"

	"rookery/internal/testkit"
	"rookery/internal/testkit/manual"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/ports"
)

// startRegistry runs Debian's docker-registry on loopback. With a password, it admits only the user "owner".
func startRegistry(t *testing.T, password string) (host string) {
	t.Helper()
	testkit.Env(t, "ROOKERY_PUBLISH", "test-publish")
	host, dir := ports.Address(t), t.TempDir()
	config := fmt.Sprintf("version: 0.1\nhttp: {addr: %q}\nstorage: {filesystem: {rootdirectory: %q}}\n", host, dir)
	if password != "" {
		hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost)
		testkit.Must(t, err, os.WriteFile(dir+"/users", append([]byte("owner:"), hash...), 0o600))
		config += fmt.Sprintf("auth: {htpasswd: {realm: test, path: %q}}\n", dir+"/users")
	}
	testkit.Must(t, os.WriteFile(dir+"/config.yml", []byte(config), 0o600))
	nodes.Background(t, exec.Command("docker-registry", "serve", dir+"/config.yml")).AwaitListener(t, host)
	return host
}

// logIn writes the configuration that "docker login" would write.
func logIn(t *testing.T, host, password string) (file string) {
	t.Helper()
	return useDockerConfig(t, fmt.Sprintf(`{"auths": {%q: {"auth": %q}}}`, host, base64.StdEncoding.EncodeToString([]byte("owner:"+password))))
}

func TestRealRegistryKeepsTags(t *testing.T) {
	host := startRegistry(t, "")
	useDockerConfig(t, "{}")
	checkTagsStay(t, host)
}

func TestRealRegistryNeedsThePassword(t *testing.T) {
	host := startRegistry(t, "right")
	for name, configure := range map[string]func(){
		"no password":      func() { useDockerConfig(t, "{}") },
		"a wrong password": func() { logIn(t, host, "wrong") },
	} {
		configure()
		if err := newRelease(t, host).publish(io.Discard); err == nil || !strings.Contains(err.Error(), "check the credentials") {
			t.Errorf("%s: got %v, want a hint at the credentials", name, err)
		}
	}
}

// The test runs the tutorial's make publish, and pulls what it has pushed.
func TestRealRegistryHasTheTutorialsRelease(t *testing.T) {
	host := startRegistry(t, "right")
	t.Setenv("HELM_REGISTRY_CONFIG", logIn(t, host, "right"))
	t.Setenv("HELM_CACHE_HOME", t.TempDir())
	before, err := readChart(os.DirFS(chartDir))
	testkit.Must(t, err)
	tag, err := before.version()
	testkit.Must(t, err)
	tutorial, err := manual.Read("../../docs/guide/kubernetes.md")
	testkit.Must(t, err)
	commands := strings.ReplaceAll(strings.Join(tutorial.Commands()[:2], "\n"), "registry.example.com", host+"/team")

	// The tutorial assumes a checkout of the release. Go records git's state by default, but a machine may turn that off.
	script := "export GOFLAGS=-buildvcs=auto VERSION=v" + tag + "\n" + commands + "\necho \"CHART=$CHART\""
	pushed := regexp.MustCompile(`(?m)^.*@sha256:.*$`)
	first, second := shell(t, script), shell(t, script)
	want := pushed.FindAllString(first, -1)
	if got := pushed.FindAllString(second, -1); len(want) != 2 || !reflect.DeepEqual(got, want) {
		t.Errorf("two runs pushed %q and %q, want the same image and chart", want, got)
	}
	t.Logf("pushed %q", want)
	if after, err := readChart(os.DirFS(chartDir)); err != nil || !reflect.DeepEqual(after, before) {
		t.Errorf("the chart in the checkout has changed (%v)", err)
	}
	checkImages(t, host+"/team/rookery:"+tag)
	_, address, _ := strings.Cut(first, "\nCHART=")
	checkChart(t, strings.TrimSpace(address), host+"/team/rookery", tag)
}

// shell runs a script in the checkout's root.
func shell(t *testing.T, script string) string {
	t.Helper()
	command := exec.CommandContext(t.Context(), "bash", "-ec", script)
	command.Dir = "../.."
	output, err := command.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, output)
	}
	return string(output)
}

// checkImages pulls the image for each architecture.
func checkImages(t *testing.T, tag string) {
	t.Helper()
	for architecture, want := range map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64} {
		platform := remote.WithPlatform(v1.Platform{OS: "linux", Architecture: architecture})
		image, err := remote.Image(parseTag(t, tag), platform, dockerCredentials())
		testkit.Must(t, err)
		archive, err := io.ReadAll(mutate.Extract(image))
		testkit.Must(t, err)
		_, files := unpack(t, archive)
		binary, err := elf.NewFile(bytes.NewReader(files["rookery"]))
		testkit.Must(t, err)
		if binary.Machine != want {
			t.Errorf("%s: the binary is for %s, want %s", architecture, binary.Machine, want)
		}
		if !bytes.Equal(files["rookery"], testkit.ReadFile(t, filepath.Join("../../bin/publish", architecture, "rookery"))) {
			t.Errorf("%s: the binary is not the one that make has built", architecture)
		}
		if bytes.Contains(files["rookery"], []byte("\tvcs.modified=")) {
			t.Errorf("%s: the binary records git's state, so an untracked file changes its digest", architecture)
		}
		if len(files["usr/share/doc/rookery/sbom.cdx.json"]) == 0 {
			t.Errorf("%s: the image has no SBOM", architecture)
		}
	}
}

// checkChart lets Helm pull and render the chart.
func checkChart(t *testing.T, address, repository, tag string) {
	t.Helper()
	const video = "config.buckets[0].video.enabled=true"
	vips := "config.buckets[0].images.enabled=true,config.buckets[0].images.engine=vips"
	render := func(values string) (string, error) {
		output, err := exec.CommandContext(t.Context(), "helm", "template", "rookery", address, "--version", tag,
			"--plain-http", "--set", values,
			"--set", "existingSecret=rookery,config.buckets[0].name=products,config.buckets[0].s3.bucket=products").CombinedOutput()
		return string(output), err
	}
	digest := "sha256:" + strings.Repeat("a", 64)
	for values, want := range map[string]string{
		"replicas=3":                           repository + ":" + tag,
		"image.tag=own":                        repository + ":own",
		"image.repository=own":                 "own:" + tag,
		"image.digest=" + digest:               repository + ":" + tag + "@" + digest,
		video + ",image.repository=own":        "own-media:" + tag,
		video + ",image.mediaRepository=own":   "own:" + tag,
		video + ",image.mediaDigest=" + digest: repository + "-media:" + tag + "@" + digest,
	} {
		text, err := render(values)
		all, right := strings.Count(text, ` image: "`), strings.Count(text, ` image: "`+want+`"`)
		if err != nil || all == 0 || right != all {
			t.Errorf("%s: %d of %d containers have the image %s, want all: %v\n%.500s", values, right, all, want, err, text)
		}
	}
	for _, values := range []string{video, vips} {
		if text, err := render(values); err == nil || !strings.Contains(text, "make image-media IMAGE=REPOSITORY:"+tag) {
			t.Errorf("%s: got %v, want an error that says how to build the image:\n%.500s", values, err, text)
		}
	}
}
