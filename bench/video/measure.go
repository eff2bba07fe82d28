package video

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"rookery/internal/derive/video/ffmpeg"
	"rookery/internal/derive/video/mp4"
	"rookery/internal/derive/worker"
)

const toFragments = " -f mp4 -movflags empty_moov+default_base_moof+frag_keyframe+skip_trailer"

// workerNice is the nice value of a worker whose node has the usual one.
const workerNice = 10

type clip struct {
	program   *ffmpeg.Program
	path      string
	index     *mp4.Index
	indexTime time.Duration
	ranges    mp4.Ranges
}

// generate writes moving patterns with some grain and a tone, with a key frame every 2 s.
func (c *clip) generate(ctx context.Context, seconds int) error {
	_, err := c.runRival(ctx, strings.Fields(fmt.Sprintf(
		"-f lavfi -i testsrc2=s=1920x1080:r=30,noise=c0s=6:c0f=t -f lavfi -i sine -t %d -c:a aac -c:v libx264 "+
			"-preset superfast -b:v 6M -g 60 -sc_threshold 0 -pix_fmt yuv420p", seconds)), []string{c.path})
	return err
}

// runRival runs ffmpeg by itself. Its output is counted and dropped.
func (c *clip) runRival(ctx context.Context, args ...[]string) (cost, error) {
	var total cost
	cmd := exec.CommandContext(ctx, c.program.Path, "-nostdin", "-v", "error")
	cmd.Args = append(cmd.Args, slices.Concat(args...)...)
	cmd.Stdout, cmd.Stderr = &total, os.Stderr
	err := cmd.Start()
	if err == nil {
		// With a higher priority than the node's ffmpeg it would end first, and see another machine.
		_ = syscall.Setpriority(syscall.PRIO_PROCESS, cmd.Process.Pid, workerNice)
		err = cmd.Wait()
	}
	if err != nil {
		return cost{}, fmt.Errorf("run ffmpeg: %w", err)
	}
	total.cpu = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	return total, nil
}

func (c *cost) Write(p []byte) (int, error) {
	c.bytes += len(p)
	return len(p), nil
}

// remux makes all segments of both tracks, in turns with ffmpeg. Reading the index counts once.
func (c *clip) remux(ctx context.Context) (result comparison, err error) {
	result.own.cpu = c.indexTime
	for n, cut := range c.index.Video.Cuts {
		start := cpuTime()
		for _, t := range []*mp4.Track{c.index.Video, c.index.Audio} {
			if t == nil || n >= len(t.Cuts) {
				continue
			}
			segment, err := t.Segment(ctx, c.ranges, n)
			if err != nil {
				return result, err
			}
			result.own.bytes += len(segment)
		}
		result.own.cpu += cpuTime() - start
		rival, err := c.runRival(ctx,
			[]string{"-ss", fmt.Sprintf("%f", (cut.Start - c.index.Shift).Seconds()), "-i", c.path},
			strings.Fields(fmt.Sprintf("-t %f -c copy %s pipe:1", cut.Duration.Seconds(), toFragments)))
		if err != nil {
			return result, err
		}
		result.rival.cpu += rival.cpu
		result.rival.bytes += rival.bytes
	}
	return result, nil
}

// transcode makes a rendition while ffmpeg makes it too, so that both see the same machine.
func (c *clip) transcode(ctx context.Context, to ffmpeg.Rendition) (result comparison, err error) {
	plan, err := to.Plan(c.index.Video)
	if err != nil {
		return result, err
	}
	var keyFrames []string
	for _, cut := range c.index.Video.Cuts {
		keyFrames = append(keyFrames, fmt.Sprintf("%f", (cut.Start-c.index.Shift).Seconds()))
	}
	args := "-an -fps_mode passthrough " + plan.Settings() + " -force_key_frames " + strings.Join(keyFrames, ",")
	var rival sync.WaitGroup
	var rivalErr error
	start := cpuTime()
	rival.Go(func() {
		result.rival, rivalErr = c.runRival(ctx, []string{"-filter_threads", "1", "-threads", "1", "-i", c.path},
			strings.Fields(args+toFragments+" pipe:1"))
	})
	result.own.bytes, err = c.makeRendition(ctx, to)
	rival.Wait()
	result.own.cpu = cpuTime() - start - result.rival.cpu
	return result, errors.Join(err, rivalErr)
}

// makeRendition makes the init segment and all others as a node does, and returns their size.
func (c *clip) makeRendition(ctx context.Context, to ffmpeg.Rendition) (bytes int, err error) {
	pool := worker.NewPool(worker.Options{
		Limits: worker.Limits{Memory: 2 << 30, Workers: 1, Queue: 1, Timeout: time.Hour},
	})
	defer pool.Close()
	runner := ffmpeg.Runner{Program: c.program, Pool: pool}
	source := ffmpeg.Source{Index: c.index, Ranges: c.ranges, ProgramID: c.program.ID}
	out, err := runner.Init(ctx, source, to)
	for n := 0; err == nil; n++ {
		bytes += len(out.Body)
		out.Release()
		if n == len(c.index.Video.Cuts) {
			break
		}
		out, err = runner.Video(ctx, source, to, n)
	}
	return bytes, err
}

// cpuTime returns the user and system time of this process and of its children that have ended.
func cpuTime() (total time.Duration) {
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var usage syscall.Rusage
		_ = syscall.Getrusage(who, &usage) // it fails only for invalid arguments
		total += time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	return total
}
