package main

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// The manual's test vector is what the command and the manual's two programs give.
func TestTheManualsSignedSize(t *testing.T) {
	const secret = "0123456789abcdef0123456789abcdef"
	block := func(language string) string {
		page := readFile(t, "docs/guide/access.md")
		return regexp.MustCompile("(?s)### Signed sizes.*?```" + language + "\n(.*?)```").FindStringSubmatch(page)[1]
	}
	env := map[string]string{"ROOKERY_SIGN_SECRET": secret}
	sign := []string{"sign", "--size", "--key-id=web", "--bucket=photos", "--key=été/a b.jpg"}
	rookery(t, env, append(sign, "--url=http://h?w=800&fmt=auto")...).isDone(t, "http://h"+block("text"))
	if r := rookery(t, env, append(sign, "--url=http://h?v=1")...); r.code != exitFailed || !strings.Contains(r.stderr, "no parameters") {
		t.Errorf("without a size: %+v", r)
	}
	const arguments = `("web", "` + secret + `", "photos", "été/a b.jpg", {"w": 800, "fmt": "auto"}))`
	for program, source := range map[string]string{
		"node": block("js") + "console.log(signedSize" + arguments, "python3": block("python") + "print(signed_size" + arguments,
	} {
		t.Run(program, func(t *testing.T) {
			if _, err := exec.LookPath(program); err != nil {
				t.Skip("it is not installed")
			}
			run := exec.CommandContext(t.Context(), program, "-")
			run.Stdin = strings.NewReader(source)
			if out, err := run.CombinedOutput(); err != nil || string(out) != block("text") {
				t.Errorf("%s, %v", out, err)
			}
		})
	}
}
