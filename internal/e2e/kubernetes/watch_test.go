package kubernetes

import (
	"bufio"
	"context"
	"os/exec"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

// podWatch follows every change of the nodes' pods.
type podWatch struct {
	stop     func()
	done     chan struct{}
	isUp     map[string]bool // by name: ready, and not stopping
	uids     map[string]bool
	mostDown int
}

const podEvent = `{.type},{.object.metadata.name},{.object.metadata.uid},{.object.metadata.deletionTimestamp},` +
	`{.object.status.conditions[?(@.type=="Ready")].status}{"\n"}`

// watchPods starts to follow the pods, and returns when it has seen each of them.
func (w *world) watchPods(ctx context.Context, t *testing.T) *podWatch {
	t.Helper()
	ctx, stop := context.WithCancel(ctx)
	p := &podWatch{stop: stop, done: make(chan struct{}), isUp: map[string]bool{}, uids: map[string]bool{}}
	c := exec.CommandContext(ctx, "kubectl", "get", "pods", "-l", "app=rookery",
		"--watch", "--output-watch-events", "-o", "jsonpath="+podEvent)
	c.Env = w.env
	output, err := c.StdoutPipe()
	if err == nil {
		err = c.Start()
	}
	testkit.Must(t, err)
	t.Cleanup(func() { p.end() })
	lines := bufio.NewScanner(output)
	for len(p.isUp) < len(w.pods) && lines.Scan() {
		p.add(lines.Text())
	}
	go func() {
		defer close(p.done)
		for lines.Scan() {
			p.add(lines.Text())
		}
		if err := c.Wait(); ctx.Err() == nil {
			t.Errorf("the watch of the pods has ended early: %v", err)
		}
	}()
	return p
}

// add processes one line in the format podEvent.
func (p *podWatch) add(line string) {
	fields := strings.Split(line, ",")
	event, name, uid, stopping, ready := fields[0], fields[1], fields[2], fields[3], fields[4]
	p.isUp[name], p.uids[uid] = event != "DELETED" && stopping == "" && ready == "True", true
	down := 0
	for _, up := range p.isUp {
		if !up {
			down++
		}
	}
	p.mostDown = max(p.mostDown, down)
}

// end returns the most pods that were down at a time, and how many pods have replaced others.
func (p *podWatch) end() (mostDown, started int) {
	p.stop()
	<-p.done
	return p.mostDown, len(p.uids) - len(p.isUp)
}

func TestPodWatch(t *testing.T) {
	for events, want := range map[string]int{
		"MODIFIED,a,1,now,True DELETED,a,1,now,False ADDED,a,3,, MODIFIED,a,3,,True MODIFIED,b,2,now,True": 1,
		"MODIFIED,a,1,now,True MODIFIED,b,2,now,True":                                                      2,
		"DELETED,a,1,,True ADDED,a,3,,False MODIFIED,b,2,,False MODIFIED,a,3,,True":                        2,
	} {
		p := &podWatch{isUp: map[string]bool{}, uids: map[string]bool{}}
		for line := range strings.FieldsSeq("ADDED,a,1,,True ADDED,b,2,,True " + events) {
			p.add(line)
		}
		if p.mostDown != want {
			t.Errorf("%s: %d down, want %d", events, p.mostDown, want)
		}
	}
}
