package apps

import (
	"os"
	"os/exec"
	"strings"

	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
)

// mounts uses a bucket as a file system. Each script also runs in the local folder "model", which has the expected
// files. Each writer and each read has a new mount.
type mounts struct {
	*site
	// server returns a command that serves a mount until it is unmounted.
	server func(e endpoint, dir string) *exec.Cmd
}

func startS3fs(s *site) workload {
	return startMounts(s, func(e endpoint, dir string) *exec.Cmd {
		testkit.Must(s.t, os.WriteFile(s.path(".passwd-s3fs"), []byte(s.printed(e, "rookery-client:SECRET")[0]+"\n"), 0o600))
		words := strings.Fields(replace(s.t, s.settings(e, "sh"), "/mnt/apps", dir))
		return s.command(e, append(words, "-f")...)
	})
}

func startRclone(s *site) workload {
	return startMounts(s, func(e endpoint, dir string) *exec.Cmd {
		words := strings.Fields(replace(s.t, s.settings(e, "sh"), "/mnt/apps", dir))
		return s.command(e, append(words, "--config", s.file("rclone.conf", s.settings(e, "ini")))...)
	})
}

func startMounts(s *site, server func(endpoint, string) *exec.Cmd) workload {
	device, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0)
	if err != nil {
		s.t.Skipf("FUSE is not available: %v", err)
	}
	testkit.Must(s.t, device.Close(), os.Mkdir(s.path("model"), 0o755))
	return mounts{s, server}
}

// mount mounts the bucket in a new directory. The function that it returns unmounts it, and waits for the server.
func (m mounts) mount(e endpoint) (dir string, unmount func()) {
	dir, err := os.MkdirTemp(m.home, "mount")
	testkit.Must(m.t, err)
	server := nodes.Background(m.t, m.server(e, dir))
	m.t.Cleanup(func() { _ = exec.Command("fusermount", "-uz", dir).Run() }) // fails unless the test has failed
	testkit.Until(m.t, "the mount", func() bool {
		if !server.Running() {
			m.t.Fatalf("%s ended before it had mounted: %v", server.Cmd, server.Cmd.ProcessState)
		}
		return strings.Contains(string(testkit.ReadFile(m.t, "/proc/self/mounts")), " "+dir+" ")
	})
	return dir, func() {
		m.run(m.command(e, "fusermount", "-u", dir))
		<-server.Ended
	}
}

// change runs shell scripts at once, each in a mount of its own. The scripts must commute.
func (m mounts) change(scripts ...string) contents {
	var writers []func() error
	for _, script := range scripts {
		dir, unmount := m.mount(m.cluster)
		defer unmount()
		writers = append(writers, inOrder(m.shell(dir, script), m.shell(m.path("model"), script)))
	}
	m.together(writers...)
	return m.addDigests(contents{}, "", m.path("model"))
}

func (m mounts) shell(dir, script string) *exec.Cmd {
	return m.command(m.cluster, "sh", "-ec", `cd "$0"; `+script, dir)
}

func (m mounts) fill() contents {
	m.addFiles("first", "a", 1)
	m.addFiles("first", "b", 1)
	m.addLargeFile("first")
	return m.change("cp -r ~/first/. .")
}

// race lets two machines overwrite and add files in the same folders, and list them meanwhile.
func (m mounts) race() contents {
	m.addFiles("left", "a", 2)
	m.addFiles("left", "c", 1)
	m.addFiles("right", "b", 2)
	m.addFiles("right", "d", 1)
	return m.change("ls -R; cp -r ~/left/. .; ls -R", "ls -R; cp -r ~/right/. .; ls -R")
}

func (m mounts) prune() contents {
	return m.change("rm large.bin a.txt; mv b.txt c.txt; mv docs/old moved; rm -r docs")
}

// read copies the files with another process. If the test opened them, the processes that it starts for other
// applications would share them for a moment, and keep the mount busy.
func (m mounts) read(from endpoint) contents {
	dir, unmount := m.mount(from)
	defer unmount()
	target := m.scratch("copy")
	m.run(m.command(from, "cp", "-r", dir, target))
	return m.addDigests(contents{}, "", target)
}
