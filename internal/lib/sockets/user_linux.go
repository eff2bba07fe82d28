package sockets

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"syscall"

	"golang.org/x/sys/unix"
)

// loopbackIndex is the index of the loopback interface in every network namespace.
const loopbackIndex = 1

var errNoOwner = errors.New("the socket has been closed")

// socketID is struct inet_diag_sockid. See sock_diag(7).
type socketID struct {
	LocalPort, RemotePort [2]byte // big-endian
	Local, Remote         [16]byte
	Interface             uint32
	Cookie                uint64
}

// diagRequest is a netlink message with a struct inet_diag_req_v2.
type diagRequest struct {
	Header           unix.NlMsghdr
	Family, Protocol uint8
	_                [6]byte // a request for one socket needs no extensions and no states
	ID               socketID
}

// diagResponse is struct inet_diag_msg.
type diagResponse struct {
	_          [4]byte
	ID         socketID
	_          [3]uint32
	UID, Inode uint32
}

// UserOf returns the user who owns the open TCP socket that is connected from local to remote over loopback.
func UserOf(local, remote netip.AddrPort) (uid int, err error) {
	request := diagRequest{Family: unix.AF_INET6, Protocol: unix.IPPROTO_TCP}
	request.Header = unix.NlMsghdr{
		Len: uint32(binary.Size(request)), Type: unix.SOCK_DIAG_BY_FAMILY, Flags: unix.NLM_F_REQUEST,
	}
	if local.Addr().Unmap().Is4() {
		request.Family = unix.AF_INET // also finds a socket of IPv6 with a mapped address
	}
	id := &request.ID
	id.Interface, id.Cookie = loopbackIndex, ^uint64(0) // any cookie
	copy(id.Local[:], local.Addr().Unmap().AsSlice())
	copy(id.Remote[:], remote.Addr().Unmap().AsSlice())
	binary.BigEndian.PutUint16(id.LocalPort[:], local.Port())
	binary.BigEndian.PutUint16(id.RemotePort[:], remote.Port())
	found, err := request.send()
	if err != nil {
		return 0, err
	}
	// The kernel reports a closed socket as root's, and for a socket that is gone it reports any listener on its port.
	if found.Inode == 0 || found.ID.RemotePort != id.RemotePort {
		return 0, errNoOwner
	}
	return int(found.UID), nil
}

// send returns the kernel's response. It never waits, because the kernel responds while it receives the request.
func (r *diagRequest) send() (found diagResponse, err error) {
	const kind = unix.SOCK_DGRAM | unix.SOCK_CLOEXEC | unix.SOCK_NONBLOCK
	fd, err := unix.Socket(unix.AF_NETLINK, kind, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return found, err
	}
	defer func() { _ = unix.Close(fd) }()
	request, err := binary.Append(nil, binary.NativeEndian, r)
	if err != nil {
		return found, err
	}
	if _, err := unix.Write(fd, request); err != nil {
		return found, err
	}
	response := make([]byte, 1024)
	n, err := unix.Read(fd, response)
	if err != nil {
		return found, err
	}
	messages, err := syscall.ParseNetlinkMessage(response[:n])
	if err != nil || len(messages) == 0 {
		return found, unix.EBADMSG
	}
	if messages[0].Header.Type == unix.NLMSG_ERROR {
		return found, unix.Errno(-int32(binary.NativeEndian.Uint32(messages[0].Data)))
	}
	_, err = binary.Decode(messages[0].Data, binary.NativeEndian, &found)
	return found, err
}
