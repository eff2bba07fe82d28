package inprocess

import (
	"testing"

	"go.uber.org/goleak"

	"rookery/internal/run"
)

// memberlistsOwn are memberlist's probes. They end shortly after its Shutdown, which does not
// wait for them.
var memberlistsOwn = goleak.IgnoreAnyFunction("github.com/hashicorp/memberlist.(*Memberlist).probeNode")

func TestMain(m *testing.M) {
	run.ServeIfWorker()
	goleak.VerifyTestMain(m, memberlistsOwn)
}
