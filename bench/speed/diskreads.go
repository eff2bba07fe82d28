//go:build linux

package speed

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"rookery/bench/rounds"
)

const (
	diskRow = "8k-disk"
	diskBar = 1.5 // reads from the disk for each hit
	// diskHits is the length of a round. It is so short that hardly a hit finds its pages read by an earlier one.
	diskHits = 400
)

// compareDiskReads counts the reads from the disk for hits on 60,000 objects that are not in the page cache.
// Varnish has no disk.
func compareDiskReads(ctx context.Context, o *options, shared *setup) ([]*result, error) {
	if !isChosen(o.only, diskRow) || o.profiles != "" {
		return nil, nil
	}
	found := &result{Row: diskRow, Title: "8 KiB, outside the page cache", Cost: &cost{Bar: diskBar}}
	own := *shared
	var err error
	own.memoryMiB = 128
	if device, missing := deviceOf(own.dir); missing != nil {
		found.Cost.Fault = "not measured"
		found.Cost.Details = fmt.Sprintf("set TMPDIR to a directory on a block device: %v", missing)
	} else {
		starts := []start{startRookery, startNginx, startTrafficServerOnDisk}
		err = withServers(ctx, &own, starts, func(servers []*server) error {
			return device.measure(ctx, o, servers, found.Cost)
		})
	}
	if err != nil {
		return nil, err
	}
	printCosts(o.out, "reads from the disk for each hit", found)
	return []*result{found}, nil
}

// device is the file with the statistics of a block device (the kernel's Documentation/block/stat.rst).
type device string

func deviceOf(dir string) (device, error) {
	var s unix.Stat_t
	if err := unix.Stat(dir, &s); err != nil {
		return "", err
	}
	d := device(fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(s.Dev), unix.Minor(s.Dev)))
	_, err := d.reads()
	return d, err
}

// reads returns the number of read requests that the device has completed, for all programs.
func (d device) reads() (n int64, err error) {
	text, err := os.ReadFile(string(d))
	if err == nil {
		_, err = fmt.Sscan(string(text), &n)
	}
	return n, err
}

// measure sets the figure to that of the first server, and describes all servers in the details.
func (d device) measure(ctx context.Context, o *options, servers []*server, found *cost) error {
	all, err := eachAtRandom("8k", 60_000, newWhole)(ctx, servers, o.clients)
	defer closeAll(all)
	if err != nil {
		return err
	}
	var details []string
	for i, c := range all {
		var figures []float64
		var sum diskCounts
		fetched := o.fetches()
		for range o.rounds {
			round, err := d.round(ctx, c)
			if err != nil {
				return fmt.Errorf("%s: %w", c.name, err)
			}
			figures = append(figures, float64(round.reads)/float64(max(1, round.hits)))
			sum.hits, sum.bytes = sum.hits+round.hits, sum.bytes+round.bytes
		}
		share := float64(sum.hits) / float64(o.rounds*diskHits)
		details = append(details, fmt.Sprintf("%s %.2f (%.2f–%.2f; %.0f KiB; %.0f %% of the hits needed the disk)",
			c.name, rounds.Median(figures), slices.Min(figures), slices.Max(figures),
			float64(sum.bytes>>10)/float64(max(1, sum.hits)), 100*share))
		if i == 0 {
			found.Figure = rounds.Median(figures)
		}
		if sum.hits == 0 || o.fetches() > fetched {
			found.Fault = "invalid: " + c.name + " had misses, or did not read from the disk"
		}
	}
	found.Details = strings.Join(details, ", ")
	return nil
}

// diskCounts are the counts of a round.
type diskCounts struct {
	hits  int64 // for which the server read from the disk, so that hits in its memory do not improve the figure
	reads int64 // of the device; other programs can only raise it
	bytes int64 // that the server read from the disk
}

// round drops the server's files from the page cache, and reads random objects one after the other.
func (d device) round(ctx context.Context, c *contender) (counts diskCounts, err error) {
	s, reader := c.servers[0], c.load.clients[0]
	if err := dropPages(s.dir); err != nil {
		return counts, err
	}
	c.load.deadline(time.Now().Add(answerWithin))
	before, err := d.reads()
	if err != nil {
		return counts, err
	}
	read, err := sumOf(s.pids, storageBytes)
	for n := 0; n < diskHits && err == nil; n++ {
		if err := errors.Join(ctx.Err(), reader.get(c.load.next(0, n))); err != nil {
			return counts, err
		}
		last := read
		if read, err = sumOf(s.pids, storageBytes); read > last {
			counts.hits, counts.bytes = counts.hits+1, counts.bytes+read-last
		}
	}
	after, failed := d.reads()
	counts.reads = after - before
	return counts, errors.Join(err, failed)
}

// storageBytes returns how many bytes a process has had read from storage: read_bytes in proc(5).
func storageBytes(pid int) (int64, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid))
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(text), "\nread_bytes: ")
	value, _, _ := strings.Cut(rest, "\n")
	return strconv.ParseInt(value, 10, 64)
}

// dropPages removes the contents of the files below dir from the page cache. Directories and inodes stay cached.
func dropPages(dir string) error {
	root, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	if err := unix.Syncfs(int(root.Fd())); err != nil { // the kernel keeps dirty pages
		return err
	}
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			err = dropFile(path)
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil // the server has removed it
		}
		return err
	})
}

func dropFile(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	return unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED)
}
