package compose

import (
	"archive/tar"
	"bytes"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

// standIn replaces a public image with programs of Debian or of .tools.
type standIn struct {
	programs   []string // for /bin; health checks need all but the first
	entrypoint string   // in JSON
}

const tools = "../../../.tools/"

// standIns have the entrypoints of the public images. The keys are image names without a version.
var standIns = map[string]standIn{
	"haproxy":           {[]string{"haproxy", "busybox"}, `["haproxy", "-W", "-db", "-f", "/usr/local/etc/haproxy/haproxy.cfg"]`},
	"versity/versitygw": {[]string{tools + "versitygw"}, `["versitygw"]`},
	"rclone/rclone":     {[]string{"rclone"}, `["rclone"]`},
	"valkey/valkey":     {[]string{tools + "valkey/bin/valkey-server", tools + "valkey/bin/valkey-cli"}, `[]`},
	"prom/prometheus": {
		[]string{"prometheus"}, `["prometheus", "--config.file=/etc/prometheus/prometheus.yml", "--storage.tsdb.path=/prometheus"]`,
	},
}

// images makes stand-ins for the images that the engine does not have. They are removed at the end.
func (p *project) images() {
	p.t.Helper()
	for image := range strings.FieldsSeq(p.compose("config", "--images")) {
		name, _, _ := strings.Cut(image, ":")
		s, ok := standIns[name]
		if !ok || exec.Command("docker", "image", "inspect", image).Run() == nil {
			continue
		}
		run(p.t, archive(p.t, s.files(p.t)), "docker", "import", "--change", "ENTRYPOINT "+s.entrypoint, "-", image)
		p.t.Cleanup(func() {
			if text, err := exec.Command("docker", "rmi", image).CombinedOutput(); err != nil {
				p.t.Errorf("remove %s: %s", image, text)
			}
		})
	}
}

var library = regexp.MustCompile(`(/\S+) \(0x`)

// files returns the programs and their shared libraries, by their names in the image. It skips the test if a
// program is missing.
func (s standIn) files(t *testing.T) map[string]string {
	t.Helper()
	files := map[string]string{}
	for _, program := range s.programs {
		path, err := exec.LookPath(program)
		if err != nil {
			t.Skipf("neither the image nor the program %s is here", program)
		}
		files["bin/"+strings.Replace(filepath.Base(path), "busybox", "wget", 1)] = path
		libraries, _ := exec.Command("ldd", path).Output() // fails for a static program
		for _, found := range library.FindAllStringSubmatch(string(libraries), -1) {
			// conda-forge's programs look for their libraries in ../lib.
			name := found[1][1:]
			if _, relative, ok := strings.Cut(name, "/bin/../"); ok {
				name = filepath.Clean(relative)
			}
			files[name] = found[1]
		}
	}
	return files
}

// archive returns a tar archive with the contents of files.
func archive(t *testing.T, files map[string]string) *bytes.Buffer {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for name, file := range files {
		data := testkit.ReadFile(t, filepath.Clean(file))
		testkit.Must(t, w.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(len(data))}))
		if _, err := w.Write(data); err != nil {
			t.Fatal(err)
		}
	}
	testkit.Must(t, w.Close())
	return &b
}
