package worker

import (
	"bytes"
	"context"
	"errors"
	"regexp"
	"strings"
	"testing"
	"time"

	"rookery/internal/object"
)

func shell(script string) Command {
	return Command{Program: "/bin/sh", Args: []string{"-c", script}, Memory: 16 * mib, MaxOutput: mib}
}

func TestCommandConvertsMoreThanAPipeHolds(t *testing.T) {
	p := newPool(t, Options{Limits: roomy})
	piece := bytes.Repeat([]byte("ab"), 200_000)
	c := shell("exec /bin/cat")
	c.Input = func(context.Context) ([][]byte, error) { return [][]byte{piece, []byte("c")}, nil }
	c.Convert = func(b []byte) ([]byte, error) { return bytes.ToUpper(b), nil }
	out, err := p.Run(t.Context(), c)
	if err != nil || string(out.Body) != strings.Repeat("AB", 200_000)+"C" {
		t.Fatal(err)
	}
	if p.used != int64(cap(out.Body)) || p.running != 0 {
		t.Errorf("the result holds %d bytes and %d slots", p.used, p.running)
	}
	out.Release()
}

func TestCommandIsLimitedBeforeItsInput(t *testing.T) {
	t.Setenv("SECRET", "1")
	out, err := newPool(t, Options{Limits: roomy}).Run(t.Context(),
		shell(`read -r _; echo "secret=$SECRET."; exec /bin/cat /proc/self/limits /proc/self/oom_score_adj`))
	if err != nil {
		t.Fatal(err)
	}
	defer out.Release()
	for _, want := range []string{
		`secret=\.`, `cpu time +301 +301 `, `Max file size +0 +0 `, `core file size +0 +0 `, `open files +32 +32 `,
		`address space +2164260864 +2164260864 `, `\n1000\n`,
	} {
		if !regexp.MustCompile(want).Match(out.Body) {
			t.Errorf("no %q in\n%s", want, out.Body)
		}
	}
}

func TestCommandPastALimitIsKilled(t *testing.T) {
	p := newPool(t, Options{Limits: roomy})
	_, err := p.Run(t.Context(), shell("exec /bin/cat /dev/zero"))
	wantStatus(t, err, 413, "larger than 1048576 bytes")
	hog := shell(`x=x; while :; do x=$x$x; done`)
	hog.Memory = mib
	_, err = p.Run(t.Context(), hog)
	wantStatus(t, err, 413, "1 MiB that it had reserved")
	_, err = p.Run(t.Context(), shell("kill -9 $$"))
	wantStatus(t, err, 500, "ended during the job")

	hurried := roomy
	hurried.Timeout = 20 * time.Millisecond
	p.SetLimits(hurried)
	_, err = p.Run(t.Context(), shell("exec /bin/sleep 600 >&-"))
	wantStatus(t, err, 504, "derive.timeout")
}

func TestCommandFails(t *testing.T) {
	p := newPool(t, Options{Limits: roomy})
	_, err := p.Run(t.Context(), shell("printf %05000d 0 >&2; exit 3"))
	if exit, ok := errors.AsType[*ExitError](err); !ok || exit.Status != 3 || len(exit.Printed) != 2048 {
		t.Errorf("a status: %.80v", err)
	}
	if _, err := p.Run(t.Context(), Command{Program: "/no/such/program"}); !errors.Is(err, object.ErrCannotDerive) {
		t.Errorf("no program: %v", err)
	}
	c, unread := shell("exec /bin/sleep 600"), errors.New("unread")
	c.Input = func(context.Context) ([][]byte, error) { return nil, unread }
	if _, err := p.Run(t.Context(), c); !errors.Is(err, unread) {
		t.Errorf("no input: %v", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	c.Input = func(context.Context) ([][]byte, error) { cancel(); return nil, nil }
	if _, err := p.Run(ctx, c); !errors.Is(err, context.Canceled) {
		t.Errorf("canceled: %v", err)
	}
	c.Input = func(context.Context) ([][]byte, error) { go p.Close(); return nil, nil }
	if _, err := p.Run(t.Context(), c); !errors.Is(err, object.ErrCannotDerive) {
		t.Errorf("closed: %v", err)
	}
}
