package compose

import (
	"archive/tar"
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// standIn replaces a public image: a program of Debian, or one of .tools, and its arguments.
type standIn struct {
	program    string
	entrypoint string // in JSON
}

// standIns have the entrypoints of the public images. The keys are image names without a version.
var standIns = map[string]standIn{
	"haproxy":           {"haproxy", `["/program", "-W", "-db", "-f", "/usr/local/etc/haproxy/haproxy.cfg"]`},
	"versity/versitygw": {"../../../.tools/versitygw", `["/program"]`},
	"rclone/rclone":     {"rclone", `["/program"]`},
	"prom/prometheus":   {"prometheus", `["/program", "--config.file=/etc/prometheus/prometheus.yml", "--storage.tsdb.path=/prometheus"]`},
}

// images makes stand-ins for the images that the engine does not have. They are removed at the end.
func (p *project) images() {
	p.t.Helper()
	for _, image := range strings.Fields(p.compose("config", "--images")) {
		name, _, _ := strings.Cut(image, ":")
		s, ok := standIns[name]
		if !ok || exec.Command("docker", "image", "inspect", image).Run() == nil {
			continue
		}
		program, err := exec.LookPath(s.program)
		if err != nil {
			p.t.Skipf("neither the image %s nor the program %s is here", image, s.program)
		}
		run(p.t, root(p.t, program), "docker", "import", "--change", "ENTRYPOINT "+s.entrypoint, "-", image)
		p.t.Cleanup(func() {
			if text, err := exec.Command("docker", "rmi", image).CombinedOutput(); err != nil {
				p.t.Errorf("remove %s: %s", image, text)
			}
		})
	}
}

var library = regexp.MustCompile(`(/\S+) \(0x`)

// root returns the files of an image: a program as /program, its shared libraries, and busybox for
// health checks.
func root(t *testing.T, program string) *bytes.Buffer {
	t.Helper()
	files := map[string]string{"program": program}
	if busybox, err := exec.LookPath("busybox"); err == nil {
		files["bin/wget"] = busybox
	}
	for _, file := range []string{program, files["bin/wget"]} {
		libraries, _ := exec.Command("ldd", file).Output() // fails for a static program
		for _, found := range library.FindAllStringSubmatch(string(libraries), -1) {
			files[found[1][1:]] = found[1]
		}
	}
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for name, file := range files {
		data, err := os.ReadFile(filepath.Clean(file))
		if err != nil {
			t.Fatal(err)
		}
		if err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(len(data))}); err != nil {
			t.Fatal(err)
		}
		if _, err := w.Write(data); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return &b
}
