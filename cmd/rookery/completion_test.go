package main

import (
	"os/exec"
	"strings"
	"testing"
)

// completions maps command lines to what the shells must offer for the last word.
var completions = map[string]string{
	"rookery pu":          "purge",
	"rookery purge --pre": "--prefix",
	"rookery purge --bucket b --soft ": "--config --admin --ca --token --token-file --client-cert " +
		"--client-key --json --bucket --key --keys --prefix --tag --all --soft --id --wait",
	"rookery council ":        "new",
	"rookery completion b":    "bash",
	"rookery serve --config ": "", // files
	"rookery nonsense ":       "",
}

func TestBashCompletions(t *testing.T) {
	testCompletions(t, "bash", `COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _rookery; echo "${COMPREPLY[*]}"`)
}

// TestZshCompletions replaces the builtin that receives the words, because it works only in an interactive shell.
func TestZshCompletions(t *testing.T) {
	testCompletions(t, "zsh", `compadd() { shift; print -r -- ${(M)@:#${words[CURRENT]}*}; }; words=("$@"); CURRENT=$#; _rookery`)
}

// testCompletions runs the shell's script, and then complete with the words of a command line as arguments.
func testCompletions(t *testing.T, shell, complete string) {
	if _, err := exec.LookPath(shell); err != nil {
		t.Skip(err)
	}
	script := "compdef() { :; }\n" + rookery(t, nil, "completion", shell).stdout + "\n" + complete
	for line, want := range completions {
		out, err := exec.Command(shell, append([]string{"-c", script, shell}, strings.Split(line, " ")...)...).CombinedOutput()
		if got := strings.TrimSpace(string(out)); err != nil || got != want {
			t.Errorf("%q: %q (%v), want %q", line, got, err, want)
		}
	}
}

func TestFishCompletions(t *testing.T) {
	if _, err := exec.LookPath("fish"); err != nil {
		t.Skip(err)
	}
	script := rookery(t, nil, "completion", "fish").stdout
	for line, want := range map[string]string{
		"rookery pu":           "purge\tPurge objects on every node, and wait until no node serves them any more.",
		"rookery purge --pre":  "--prefix\tPurge every object whose key begins with this text.",
		"rookery completion b": "bash",
	} {
		out, err := exec.Command("fish", "--no-config", "-c", script+"\ncomplete -C '"+line+"'").CombinedOutput()
		if got := strings.TrimSpace(string(out)); err != nil || got != want {
			t.Errorf("%q: %q (%v), want %q", line, got, err, want)
		}
	}
}
