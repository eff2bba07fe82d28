package wire

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// isolatedVariable is set in the environment once the program has a network namespace of its own.
const isolatedVariable = "ROOKERY_WIRE_ISOLATED"

// isolate moves the program into a new network namespace. A namespace belongs to a thread, so the first call replaces
// the process with a new run of the same command line. The call in that run prepares the namespace and returns.
func isolate(ctx context.Context) error {
	if os.Getenv(isolatedVariable) == "" {
		runtime.LockOSThread()
		if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
			return fmt.Errorf("create a network namespace, which needs root: %w", err)
		}
		return unix.Exec("/proc/self/exe", os.Args, append(os.Environ(), isolatedVariable+"=1"))
	}
	loopback, err := net.InterfaceByName("lo")
	if err != nil {
		return err
	}
	if loopback.Flags&net.FlagUp != 0 {
		return errors.New(isolatedVariable + " is set, but the network namespace is not new")
	}
	// Otherwise a new connection would start with the round trip and the window of an earlier one.
	if err := os.WriteFile("/proc/sys/net/ipv4/tcp_no_metrics_save", []byte("1"), 0); err != nil {
		return err
	}
	return ip(ctx, "link", "set", "lo", "up")
}
