//go:build !linux

package wire

import (
	"context"
	"errors"
	"time"
)

var errNotLinux = errors.New("links with delay need Linux")

type device int

func openDevice(context.Context, string, string, int) (device, error) { return 0, errNotLinux }

func (device) await(time.Duration) error { return errNotLinux }
func (device) read(packet) (int, error)  { return 0, errNotLinux }
func (device) write(packet) error        { return errNotLinux }
func (device) close() error              { return errNotLinux }
