package wire

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// device is the descriptor of a TUN device. It bypasses Go's poller, whose timers may be a millisecond late.
type device int

// openDevice creates a device with an address, such as 10.0.1.1/24. Closing the device removes it.
func openDevice(ctx context.Context, name, address string, mtu int) (device, error) {
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return 0, fmt.Errorf("open /dev/net/tun: %w", err)
	}
	d := device(fd)
	if err := d.configure(ctx, name, address, mtu); err != nil {
		return 0, errors.Join(fmt.Errorf("create the device %s: %w", name, err), d.close())
	}
	return d, nil
}

func (d device) configure(ctx context.Context, name, address string, mtu int) error {
	request, err := unix.NewIfreq(name)
	if err != nil {
		return err
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI | unix.IFF_VNET_HDR)
	if err := unix.IoctlIfreq(int(d), unix.TUNSETIFF, request); err != nil {
		return err
	}
	// Network cards have these offloads too. Without them, the packets would use up the processors.
	if err := unix.IoctlSetInt(int(d), unix.TUNSETOFFLOAD, unix.TUN_F_CSUM|unix.TUN_F_TSO4); err != nil {
		return err
	}
	if err := ip(ctx, "address", "add", address, "dev", name); err != nil {
		return err
	}
	// The queue is long, so that only the line drops packets.
	return ip(ctx, "link", "set", name, "mtu", strconv.Itoa(mtu), "txqueuelen", "10000", "up")
}

func ip(ctx context.Context, args ...string) error {
	if out, err := exec.CommandContext(ctx, "ip", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("ip %s: %w: %s", strings.Join(args, " "), err, out)
	}
	return nil
}

// await returns when a packet can be read, and at the latest after limit.
func (d device) await(limit time.Duration) error {
	timeout := unix.NsecToTimespec(limit.Nanoseconds())
	_, err := unix.Ppoll([]unix.PollFd{{Fd: int32(d), Events: unix.POLLIN}}, &timeout, nil)
	if errors.Is(err, unix.EINTR) {
		return nil
	}
	return err
}

// read reads one packet. It returns 0 if there is none.
func (d device) read(p packet) (int, error) {
	n, err := unix.Read(int(d), p)
	if errors.Is(err, unix.EAGAIN) {
		return 0, nil
	}
	return max(n, 0), err
}

func (d device) write(p packet) error {
	_, err := unix.Write(int(d), p)
	return err
}

func (d device) close() error { return unix.Close(int(d)) }
