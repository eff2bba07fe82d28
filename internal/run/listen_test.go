package run

import (
	"errors"
	"net"
	"net/http"
	"testing"

	testports "rookery/internal/testkit/ports"
)

// TestAdminPortStaysBoundUntilTheNodeHasStopped checks that the admin port is bound until the
// disk is free, so that a script can wait for a free port. The listener accepts no connections
// meanwhile.
func TestAdminPortStaysBoundUntilTheNodeHasStopped(t *testing.T) {
	ln := testports.Listen(t)
	server, served := new(http.Server), make(chan error)
	go func() { served <- server.Serve(persistentListener{ln.(*net.TCPListener)}) }()
	reaches := func() bool {
		conn, err := net.Dial("tcp", ln.Addr().String())
		if err == nil {
			conn.Close()
		}
		return err == nil
	}
	if !reaches() {
		t.Error("the port is not open")
	}
	if err := server.Shutdown(t.Context()); err != nil {
		t.Error(err)
	}
	if err := <-served; !errors.Is(err, http.ErrServerClosed) {
		t.Error(err)
	}
	if !reaches() {
		t.Error("the port is free before the node has ended")
	}
	ln.Close()
	if reaches() {
		t.Error("the port is taken after the node has ended")
	}
}
