package testkit

import (
	"errors"
	"net"
	"syscall"
	"testing"
)

func TestRefusingAddressRefusesAndStaysReserved(t *testing.T) {
	address := RefusingAddress(t)
	if _, err := net.Dial("tcp", address); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("dial: got %v, want a refused connection", err)
	}
	if _, err := net.Listen("tcp", address); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("listen: got %v, want an address in use", err)
	}
}
