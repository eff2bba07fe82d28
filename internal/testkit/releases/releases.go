// Package releases builds Rookery's published versions from the repository's history, for the tests and benchmarks
// that compare with them. It needs git, tar and go.
package releases

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Release is a published version.
type Release struct{ Number, Commit string }

// The releases, oldest first.
var (
	V010  = Release{"0.1.0", "c6ee4254911011c7ed13779cfbf16ab177232583"}
	V020  = Release{"0.2.0", "9d94ec295a2be23260efd1fd5aa91d44e9211951"}
	V030  = Release{"0.3.0", "2cb5d2a7bae1224528821ab18ae0201a1131f113"}
	V040  = Release{"0.4.0", "b729ab997661725827c1899ad6cbdcf15020bf9c"}
	V050  = Release{"0.5.0", "32c2945761f042b00e57e04efc3bd56c878a8bc2"}
	V060  = Release{"0.6.0", "8a3c7bb1b8c8333f7e432888a4e72ac6ac71665c"}
	V070  = Release{"0.7.0", "ffb36a4da7f9b405fbb72357af1097612337b49c"}
	V080  = Release{"0.8.0", "8f72ee4cc9746b415265e08ad3799aaf6be99d24"}
	V090  = Release{"0.9.0", "b65b425e3c742958f8308e6fe28d93173527f4a6"}
	V0100 = Release{"0.10.0", "d45e3c39cd3b3ac8302d6851f37c3033c25b493d"}
)

// Previous is the release from which a cluster is upgraded to this build, and with which benchmarks compare.
var Previous = V0100

// ErrNoHistory means that the repository lacks a release's commit.
var ErrNoHistory = errors.New("in a shallow clone, run git fetch --unshallow")

// Unpack writes the release's source into the existing folder source. root is the top folder of a checkout.
func (r Release) Unpack(ctx context.Context, root, source string) error {
	if _, err := Output(ctx, root, "git", "cat-file", "-e", r.Commit+"^{commit}"); err != nil {
		return fmt.Errorf("the history here lacks %s (%.7s); %w (%w)", r.Number, r.Commit, ErrNoHistory, err)
	}
	archive, err := Output(ctx, root, "git", "archive", "--format=tar", r.Commit)
	if err != nil {
		return err
	}
	unpack := exec.CommandContext(ctx, "tar", "-x", "-C", source)
	unpack.Stdin = strings.NewReader(archive)
	if out, err := unpack.CombinedOutput(); err != nil {
		return fmt.Errorf("tar: %w: %s", err, out)
	}
	return nil
}

// Build builds the release from its unpacked source, and writes it to the absolute path program. It inherits
// GOFLAGS and uses no profile, so that the libraries need not be compiled again.
func (r Release) Build(ctx context.Context, source, program string) error {
	_, err := Output(ctx, source, "go", "build", "-pgo=off", "-buildvcs=false", "-ldflags",
		"-s -w -X main.version="+r.Number, "-o", program, "./cmd/rookery")
	return err
}

// Program returns the path of the release's program in bin/ of the current folder, which is the top of a checkout. It
// builds the program if it is not there yet.
func (r Release) Program(ctx context.Context) (_ string, err error) {
	program, err := filepath.Abs(filepath.Join("bin", "rookery-"+r.Number))
	if err != nil {
		return "", err
	}
	if _, err := os.Stat(program); err == nil {
		return program, nil
	}
	source, err := os.MkdirTemp("", "rookery-release-")
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(source)) }()
	if err := r.Unpack(ctx, ".", source); err != nil {
		return "", err
	}
	return program, r.Build(ctx, source, program)
}

// Output runs a command in a module's folder, without cgo and workspaces, and returns its standard output.
func Output(ctx context.Context, source string, args ...string) (string, error) {
	var errs bytes.Buffer
	c := exec.CommandContext(ctx, args[0], args[1:]...)
	c.Dir, c.Stderr = source, &errs
	c.Env = append(c.Environ(), "CGO_ENABLED=0", "GOWORK=off")
	out, err := c.Output()
	if err != nil {
		return "", fmt.Errorf("%s, in %s: %w: %s", strings.Join(args, " "), source, err,
			bytes.TrimSpace(append(out, errs.Bytes()...)))
	}
	return string(out), nil
}
