package nodes

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"testing"
	"time"

	"rookery/internal/testkit"
)

// The processes of a program that is killed end with it. They share its output, which ends when all have ended.
func TestNodesEndWithAKilledProgram(t *testing.T) {
	const role = "ROOKERY_TEST_STARTS_A_PROCESS"
	if os.Getenv(role) != "" {
		attr := ownGroup
		c := exec.Command("sh", "-c", "echo started; exec sleep 20")
		c.Stdout, c.SysProcAttr = os.Stdout, &attr
		_ = c.Run() // until this program is killed
		return
	}
	program := exec.Command(os.Args[0], "-test.run=^TestNodesEndWithAKilledProgram$")
	program.Env = append(os.Environ(), role+"=1")
	output, err := program.StdoutPipe()
	testkit.Must(t, err)
	testkit.Must(t, program.Start())
	from := bufio.NewReader(output)
	if line, err := from.ReadString('\n'); line != "started\n" {
		t.Fatalf("%q: %v", line, err)
	}
	killed := time.Now()
	testkit.Must(t, program.Process.Kill())
	if _, err := io.Copy(io.Discard, from); err != nil {
		t.Fatal(err)
	}
	_ = program.Wait() // "signal: killed"
	if took := time.Since(killed); took > 10*time.Second {
		t.Errorf("the process ended %v after the program", took)
	}
}
