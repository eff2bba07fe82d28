package faults

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/soak"
)

// mostPrinted is how many violations are printed in a minute. The results have all of them.
const mostPrinted = 10

func (s *soaking) print(format string, args ...any) {
	fmt.Printf("%7v  %s\n", s.now().Round(time.Second), fmt.Sprintf(format, args...))
}

// violate adds a violation to a list of the results.
func (s *soaking) violate(list *[]string, text string) {
	s.resultsMu.Lock()
	defer s.resultsMu.Unlock()
	*list = append(*list, text)
	s.printViolation(text)
}

// printViolation is for callers that hold resultsMu.
func (s *soaking) printViolation(text string) {
	if s.printed++; s.printed <= mostPrinted {
		s.print("VIOLATION: %s", text)
	}
}

// showProgress prints a line each minute.
func (s *soaking) showProgress(ctx context.Context) {
	for nodes.Pause(ctx, time.Minute-s.now()%time.Minute) == nil {
		s.checkHistory()
		s.countS3()
		s.resultsMu.Lock()
		s.print("%s", s.results.Progress())
		s.printed = 0
		s.resultsMu.Unlock()
	}
}

// countS3 empties the log of S3, which would grow.
func (s *soaking) countS3() {
	_, sent := s.s3.Bytes("", "")
	s.s3.Forget()
	s.resultsMu.Lock()
	defer s.resultsMu.Unlock()
	s.fromS3 += sent
}

// checkHistory adds the new violations of the history to the results. No object changes meanwhile.
func (s *soaking) checkHistory() {
	for _, shelf := range s.shelves {
		shelf.mu.Lock()
		defer shelf.mu.Unlock()
	}
	summary, err := s.record.Check()
	if err != nil {
		s.violate(&s.results.Problems, err.Error())
		return
	}
	s.resultsMu.Lock()
	defer s.resultsMu.Unlock()
	s.results.Bound, s.confirmed = summary.Newer, summary.Confirmed
	for _, v := range summary.Violations {
		id := fmt.Sprint(v.Get.Key, v.Get.Invoked)
		if s.reported[id] {
			continue
		}
		s.reported[id] = true
		list := &s.results.Stale
		if v.Get.Wrong != "" {
			list = &s.results.Wrong
		}
		*list = append(*list, v.String())
		s.printViolation(v.String())
	}
}

// sample measures a node's resources until ctx ends. It leaves out what a killed or stopped node cannot give.
func (s *soaking) sample(ctx context.Context, m *machine) {
	exceeded := false
	for nodes.Pause(ctx, soak.SampleEvery) == nil {
		pid := int(m.pid.Load())
		if bytes, err := nodes.ResidentBytes(pid); err == nil {
			s.addSample(m, soak.Memory, float64(bytes))
		}
		if open, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid)); err == nil {
			s.addSample(m, soak.Descriptors, float64(len(open)))
		}
		if bytes, err := m.diskUsed(); err == nil {
			s.addSample(m, soak.Disk, float64(bytes))
			if bytes > diskBytes && !exceeded {
				exceeded = true
				s.print("VIOLATION: %s uses %d bytes of its disk", m.name, bytes)
			}
		}
		if count, err := m.metric(ctx, "go_goroutines"); err == nil {
			s.addSample(m, soak.Goroutines, count)
		}
	}
}

func (s *soaking) addSample(m *machine, resource soak.Resource, value float64) {
	s.resultsMu.Lock()
	defer s.resultsMu.Unlock()
	s.results.Samples = append(s.results.Samples, soak.Sample{At: s.now(), Node: m.name, Resource: resource, Value: value})
}

func (m *machine) metric(ctx context.Context, name string) (float64, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	return (&nodes.Process{Admin: strings.TrimPrefix(m.operatorsURL, "http://")}).Metric(ctx, name)
}

// ownCPU returns the CPU time of the clients and S3.
func ownCPU() time.Duration {
	used, _ := nodes.CPU(os.Getpid()) // a process can read its own clock
	return used
}
