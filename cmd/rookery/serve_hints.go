package main

import (
	"cmp"
	"context"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path"
	"regexp"
	"strings"
	"time"

	"rookery/internal/cli/terminal"
	"rookery/internal/object"
)

const (
	// sampleWait limits the search for an object for the examples.
	sampleWait = 5 * time.Second
	// largeSample is the size from which the example reads only the beginning of the object.
	largeSample = 8 << 20
)

// printHints prints where the node serves, and commands to try.
func (l *localNode) printHints(ctx context.Context, w io.Writer) {
	if l.bucket.isHub {
		l.printHubHints(w)
		return
	}
	base := fmt.Sprintf("http://127.0.0.1:%d", l.port)
	access := "with your AWS credentials"
	switch {
	case l.lacksCredentials:
		access = "as a public bucket, because no AWS credentials were found"
	case l.anonymous:
		access = "as a public bucket"
	}
	name := l.bucket.shownName()
	terminal.Fprintf(w, "Serving %s at %s/%s/\n", l.bucket, base, name)
	terminal.Fprintf(w, "  from   %s (%s), %s\n", cmp.Or(l.endpoint, "AWS"), l.region, access)
	l.printAudience(w)

	var out strings.Builder
	if l.bucket.name != object.Every {
		l.printReads(ctx, &out, base+"/"+name+"/")
	}
	terminal.Fprintf(&out, "Use it with tools for S3:\n  aws --endpoint-url %s --no-sign-request s3 ls s3://%s/\n",
		base, name)
	program, flags := shellWord(programName()), l.adminFlags()
	terminal.Fprintf(&out,
		"See what the cache holds, and what it has saved:\n  %[1]s status %[2]s\n  %[1]s savings %[2]s\n",
		program, flags)
	l.printFreshness(&out, fmt.Sprintf("%s purge --bucket %s %s", program, name, flags))
	l.printEnd(w, &out)
}

// printFreshness says what readers see, how to set a TTL if there is none, and when to run the command purge.
func (l *localNode) printFreshness(w io.Writer, purge string) {
	terminal.Fprintf(w, "%s\n", freshnessText(l.ttl, l.cacheProfile))
	switch {
	case l.unfollowed != "":
		terminal.Fprintf(w, "The events do not arrive now: %s.\n", l.unfollowed)
	case l.cacheProfile == "strict" || l.cacheProfile == "followed":
	case l.ttl != "" || l.cacheProfile != "":
		terminal.Fprintf(w, "After a change at S3:\n  %s\n", purge)
	default:
		fmt.Fprintln(w, "To save the requests too, start with --ttl 1h, or --cache-profile immutable or lakehouse.")
	}
}

func (l *localNode) printAudience(w io.Writer) {
	terminal.Fprintf(w, "  to     %s\n", l.audience)
	terminal.Fprintf(w, "  cache  up to %s in %s\n\n", size(l.diskBytes), l.dir)
}

func (l *localNode) adminURL() string { return fmt.Sprintf("http://127.0.0.1:%d", l.adminPort) }

// adminFlags returns the flags with which other commands reach the node.
func (l *localNode) adminFlags() string {
	return "--admin " + l.adminURL() + " --token-file " + shellWord(l.tokenFile())
}

// printEnd writes the hints so far and the last ones, in one piece.
func (l *localNode) printEnd(w io.Writer, hints *strings.Builder) {
	terminal.Fprintf(hints, "Open the web UI at %s/ and log in with the token:\n  cat %s\n",
		l.adminURL(), shellWord(l.tokenFile()))
	fmt.Fprintf(w, "%s\nCtrl-C stops the node. The cache stays for the next start.\n", hints)
}

// printReads prints a command that reads an object of the bucket at folder, or why there is none.
func (l *localNode) printReads(ctx context.Context, w io.Writer, folder string) {
	sample, err := findSample(ctx, folder)
	if err != nil {
		terminal.Fprintf(w, "Found no object for an example: %v.\nObjects are at %sKEY\n", err, folder)
		return
	}
	part := ""
	if sample.Size > largeSample {
		part = "-r 0-1023 "
	}
	name := strings.NewReplacer("+", "%20", "%2F", "/").Replace(url.QueryEscape(sample.Key))
	outcome := "HIT"
	switch {
	case l.cacheProfile == "lakehouse" || l.unfollowed != "":
		outcome = "REVALIDATED or HIT"
	case l.ttl == "" && cmp.Or(l.cacheProfile, "strict") == "strict":
		outcome = "REVALIDATED"
	}
	terminal.Fprintf(w, "Read an object twice, and see x-cache turn to %s:\n  curl -sS -D- -o /dev/null %s%s%s\n",
		outcome, part, folder, name)
}

// listedObject is an entry of the answer to ListObjectsV2.
type listedObject struct {
	Key  string
	Size int64
}

// findSample lists the first objects of a bucket through the node, and returns the smallest that has bytes.
func findSample(ctx context.Context, folder string) (sample listedObject, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, folder+"?list-type=2&max-keys=100", nil)
	if err != nil {
		return sample, err
	}
	res, err := (&http.Client{Timeout: sampleWait, Transport: &http.Transport{DisableKeepAlives: true}}).Do(req)
	if err != nil {
		return sample, fmt.Errorf("listing the bucket failed: %w", cause(err))
	}
	defer res.Body.Close()
	var answer struct {
		Code     string // of an error
		Contents []listedObject
	}
	err = xml.NewDecoder(io.LimitReader(res.Body, maxAnswerBytes)).Decode(&answer)
	if err != nil || res.StatusCode != http.StatusOK {
		return sample, fmt.Errorf("listing the bucket gave %d %s",
			res.StatusCode, cmp.Or(answer.Code, "and no valid listing"))
	}
	for _, o := range answer.Contents {
		unchanged := path.Clean("/"+o.Key) == "/"+o.Key // curl removes "." and ".."
		if unchanged && o.Size > 0 && (sample.Size == 0 || o.Size < sample.Size) {
			sample = o
		}
	}
	if sample.Size == 0 {
		return sample, fmt.Errorf("%d objects were listed, and none has bytes", len(answer.Contents))
	}
	return sample, nil
}

// programName returns the word that starts this program in any folder.
func programName() string {
	self, err := os.Executable()
	if err != nil {
		return "rookery"
	}
	found, _ := exec.LookPath("rookery") // after an error, Stat fails too
	a, errA := os.Stat(found)
	b, errB := os.Stat(self)
	if errA == nil && errB == nil && os.SameFile(a, b) {
		return "rookery"
	}
	return self
}

var plainWord = regexp.MustCompile(`^[A-Za-z0-9_./:@%+,-]+$`)

// shellWord quotes a text for POSIX shells if it needs that.
func shellWord(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
