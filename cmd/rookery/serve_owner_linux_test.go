package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"strings"
	"syscall"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// respondsTo reports whether a request gets any response over a socket that belongs to a user.
func respondsTo(t *testing.T, uid int, method, target string) bool {
	t.Helper()
	u, err := url.Parse(target)
	testkit.Must(t, err)
	dialer := net.Dialer{Control: func(_, _ string, c syscall.RawConn) (err error) {
		return errors.Join(c.Control(func(fd uintptr) { err = syscall.Fchown(int(fd), uid, -1) }), err)
	}}
	conn, err := dialer.DialContext(t.Context(), "tcp", u.Host)
	testkit.Must(t, err)
	defer conn.Close()
	fmt.Fprintf(conn, "%s %s HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n", method, u.RequestURI())
	response, _ := io.ReadAll(conn)
	return len(response) > 0
}

func TestServeABucketOnlyToItsUser(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give a socket to another user")
	}
	const other = 65534
	asNewUser(t)
	t.Setenv("AWS_ACCESS_KEY_ID", "AKID")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "SECRET")
	s3 := s3test.Start(t)
	s3.Put(pattern.Object{Bucket: "acme", Key: "x", Version: "1", Size: 100}, s3test.Meta{})
	for flag, isOpen := range map[string]bool{"--ttl=1h": false, "--all-users": true, "--anonymous": true} {
		t.Run(flag, func(t *testing.T) {
			c := servingBucket(t, s3, "s3://acme", flag)
			object, page := c.printed(`curl .* (http\S+/acme/x)\n`), c.printed(`web UI at (\S+)`)
			for _, r := range [][2]string{ // the lean engine, net/http, and the admin listener
				{http.MethodGet, object}, {http.MethodOptions, object}, {http.MethodGet, page + "metrics"},
			} {
				toOther, toOwner := respondsTo(t, other, r[0], r[1]), respondsTo(t, 0, r[0], r[1])
				if toOther != isOpen || !toOwner {
					t.Errorf("%s: a response to another user: %v, to the owner: %v; want %v and true", r, toOther, toOwner, isOpen)
				}
			}
			if got := c.printed(`  to  (.*)`); strings.Contains(got, "every program") != isOpen {
				t.Errorf("the hints say %q", got)
			}
		})
	}
}

func TestAudienceOfALocalNode(t *testing.T) {
	kernel := func(uid int, err error) userOf {
		return func(_, _ netip.AddrPort) (int, error) { return uid, err }
	}
	s3, hub, able := &bucketURL{}, &bucketURL{isHub: true}, kernel(os.Geteuid(), nil)
	for name, c := range map[string]struct {
		node     localNode
		find     userOf
		isClosed bool
		says     string
	}{
		"a mirror with a token":     {localNode{bucket: hub, hubToken: "t"}, able, true, "your own"},
		"a mirror without a token":  {localNode{bucket: hub}, able, false, "every program"},
		"a kernel that fails":       {localNode{bucket: s3}, kernel(0, syscall.ENOENT), false, "cannot name"},
		"a kernel with wrong users": {localNode{bucket: s3}, kernel(os.Geteuid()+1, nil), false, "cannot name"},
	} {
		isClosed := c.node.chooseAudience(false, c.find) != nil
		if isClosed != c.isClosed || !strings.Contains(c.node.audience, c.says) {
			t.Errorf("%s: got closed %v and %q, want %v and %q", name, isClosed, c.node.audience, c.isClosed, c.says)
		}
	}
}
