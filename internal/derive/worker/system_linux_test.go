package worker

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// measured returns the mebibytes that a worker must touch to be measured with n.
func measured(n int) string { return strconv.Itoa(n * instrumentation) }

func TestJobAboveItsReservationIsKilled(t *testing.T) {
	p := newPool(t, Options{Limits: roomy})
	_, err := p.Do(t.Context(), job("hog", measured(48)))
	wantStatus(t, err, 413, "32 MiB that it had reserved of derive.memory")
	if p.counters.processes.Load() != 0 || p.counters.ends[endMemory].Get() != 1 {
		t.Error("the worker lives")
	}
	must(t, p, job("pid", ""))
}

func TestIdleMemoryCountsAndAGrownWorkerEnds(t *testing.T) {
	p := newPool(t, Options{Limits: roomy})
	j := job("leak", measured(48))
	j.Memory = 200 * mib
	first := must(t, p, j)
	if p.used < 48*mib || p.used > 48*mib+processBytes {
		t.Errorf("an idle worker with 48 MiB counts as %d", p.used/mib)
	}
	if must(t, p, job("pid", "")) != first || must(t, p, j) != first {
		t.Error("the worker was replaced too early")
	}
	if p.used != 0 || p.counters.ends[endGrown].Get() != 1 {
		t.Errorf("the worker is kept with %d MiB", p.used/mib)
	}
}

func TestWorkerHasALowPriority(t *testing.T) {
	pid := must(t, newPool(t, Options{Limits: roomy}), job("pid", ""))
	if score, err := os.ReadFile("/proc/" + pid + "/oom_score_adj"); strings.TrimSpace(string(score)) != "1000" {
		t.Errorf("oom_score_adj: %q, %v", score, err)
	}
	own, _ := ownNice()
	threads, err := os.ReadDir("/proc/" + pid + "/task")
	if len(threads) < 2 {
		t.Fatal(threads, err)
	}
	for _, thread := range threads {
		id, _ := strconv.Atoi(thread.Name())
		if priority, err := unix.Getpriority(unix.PRIO_PROCESS, id); 20-priority != min(own+10, 19) {
			t.Errorf("thread %d has the nice value %d, the node %d; %v", id, 20-priority, own, err)
		}
	}
}

func TestWorkerOutlivesSignalsForTheService(t *testing.T) {
	p := newPool(t, Options{Limits: roomy})
	before := must(t, p, job("pid", ""))
	pid, _ := strconv.Atoi(before)
	if pid == 0 || unix.Kill(pid, unix.SIGTERM) != nil || must(t, p, job("pid", "")) != before {
		t.Error("SIGTERM has ended the worker")
	}
}

func TestWorkerStartsAfterAnUpgradeAndDiesWithItsNode(t *testing.T) {
	path, fifo := filepath.Join(t.TempDir(), "node"), newFIFO(t)
	install(t, path)
	node := exec.Command(path)
	node.Env, node.Stdout = []string{asNode + "=" + fifo}, os.Stderr
	proceed, err := node.StdinPipe()
	if err == nil {
		err = node.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer node.Wait()
	defer node.Process.Kill()
	if os.Remove(path) != nil || os.WriteFile(path, []byte("another version"), 0o700) != nil {
		t.Fatal("cannot replace the binary")
	}
	proceed.Close()

	// A FIFO opens for writing only while it has a reader, and reports an error when that has gone.
	var fd int
	until(t, new(Pool), "the job runs", func() bool {
		fd, err = unix.Open(fifo, unix.O_WRONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
		return err == nil
	})
	defer unix.Close(fd)
	if err := node.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	until(t, new(Pool), "the worker has died", func() bool {
		n, _ := unix.Poll([]unix.PollFd{{Fd: int32(fd)}}, 0)
		return n == 1
	})
}
