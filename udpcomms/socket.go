package udpcomms

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/raft"
)

// Link is a UDP socket. It implements comms.Link. It wakes the process only when a datagram or an
// error arrives. On an idle device, a net.UDPConn causes half of all wake-ups and half of the
// processor time, for two reasons:
//
//   - Go's poller waits for room to send on every socket. So the process wakes up each time a sent
//     datagram has left.
//   - Each system call of a net.UDPConn wakes the runtime's monitor thread, in case the call blocks.
//
// Here Go's poller waits for an epoll instance, which only waits until the socket is readable. An
// epoll instance can itself be polled, see epoll(7). The socket is non-blocking, so raw system
// calls are safe.
//
// Only one goroutine may call Receive.
type Link struct {
	port     int
	ipv6     bool
	readable *os.File // the epoll instance
	wait     syscall.RawConn

	segments atomic.Bool // the kernel cuts a buffer into datagrams

	// Only the reader uses these:
	from    unix.RawSockaddrInet6 // the sender of the last datagrams
	segment int                   // the length of each of them except the last

	mu     sync.RWMutex // writers hold a read lock, Close holds the write lock
	fd     int
	closed bool
}

// newLink returns a link with a duplicate of conn's file descriptor. It always closes conn.
func newLink(conn *net.UDPConn) (*Link, error) {
	l := &Link{port: conn.LocalAddr().(*net.UDPAddr).Port, fd: -1}
	raw, err := conn.SyscallConn()
	if err == nil {
		var failed error
		err = raw.Control(func(fd uintptr) { failed = l.setUp(int(fd)) })
		err = errors.Join(err, failed)
	}
	if err = errors.Join(err, conn.Close()); err != nil {
		return nil, errors.Join(fmt.Errorf("set up the UDP socket: %w", err), l.Close())
	}
	return l, nil
}

// setUp duplicates the descriptor of a non-blocking socket and creates the epoll instance for it.
func (l *Link) setUp(fd int) (err error) {
	domain, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_DOMAIN)
	if err != nil {
		return err
	}
	l.ipv6 = domain == unix.AF_INET6
	if l.fd, err = unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 0); err != nil {
		return err
	}
	if err := receiveErrors(l.fd, l.ipv6); err != nil {
		return err
	}
	l.enableBatches()
	epoll, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return err
	}
	// os.NewFile uses the poller only for non-blocking descriptors.
	err = errors.Join(unix.SetNonblock(epoll, true),
		unix.EpollCtl(epoll, unix.EPOLL_CTL_ADD, l.fd, &unix.EpollEvent{Events: unix.EPOLLIN}))
	l.readable = os.NewFile(uintptr(epoll), "udp")
	if err != nil {
		return err
	}
	l.wait, err = l.readable.SyscallConn()
	return err
}

// maxPending is the number of retries of a failed system call. A call also fails if an earlier
// packet has caused an ICMP error. The kernel reports each of these errors once, in place of the
// call's work. Further failures are errors of this socket.
const maxPending = 2

// read waits for datagrams of one sender. It returns errRefused with the address of a device
// that refused one, and net.ErrClosed once the socket is closed.
func (l *Link) read(buf []byte) (n int, src netip.AddrPort, err error) {
	var errno syscall.Errno
	refused, woken := false, false
	err = l.wait.Read(func(uintptr) bool {
		for pending := 0; ; {
			n, errno = l.receive(buf)
			if errno == 0 {
				src = l.source()
				return true
			}
			// An error queue with elements wakes the reader like a datagram.
			found := false
			if errno != unix.EAGAIN || woken {
				src, refused, found = l.nextRefused()
			}
			switch {
			case refused:
				return true
			case found || errno == unix.EINTR:
			case errno == unix.EAGAIN:
				woken = true
				return false
			case pending < maxPending:
				pending++ // the receive buffer was full, so the error queue has no record of the error
			default:
				return true
			}
		}
	})
	switch {
	case err != nil && l.isClosed():
		return 0, netip.AddrPort{}, net.ErrClosed
	case err != nil:
		return 0, netip.AddrPort{}, err
	case refused:
		return 0, src, errRefused
	case errno != 0:
		return 0, netip.AddrPort{}, os.NewSyscallError("recvmsg", errno)
	}
	return n, src, nil
}

// source returns the sender of the last datagram.
func (l *Link) source() netip.AddrPort {
	if l.from.Family == unix.AF_INET {
		from := (*unix.RawSockaddrInet4)(unsafe.Pointer(&l.from))
		return netip.AddrPortFrom(netip.AddrFrom4(from.Addr), networkOrder(from.Port))
	}
	addr := netip.AddrFrom16(l.from.Addr).Unmap()
	if l.from.Scope_id != 0 {
		addr = addr.WithZone(l.zoneName(l.from.Scope_id))
	}
	return netip.AddrPortFrom(addr, networkOrder(l.from.Port))
}

// Send implements comms.Link. It returns EAGAIN while earlier datagrams fill the send buffer.
func (l *Link) Send(packet []byte, _ raft.NodeID, to netip.AddrPort) error {
	return l.sendTo(packet, len(packet), to, 0)
}

// sendTo sends one datagram, or several of size bytes. The flags apply to a single one.
func (l *Link) sendTo(packet []byte, size int, to netip.AddrPort, flags uintptr) error {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.closed {
		return net.ErrClosed
	}
	var errno syscall.Errno
	switch {
	case len(packet) == 0 && flags&msgProbe == 0:
		return os.NewSyscallError("sendto", unix.EINVAL)
	case l.ipv6:
		addr := unix.RawSockaddrInet6{Family: unix.AF_INET6, Port: networkOrder(to.Port()), Addr: to.Addr().As16()}
		if zone := to.Addr().Zone(); zone != "" {
			addr.Scope_id = l.zoneIndex(zone)
		}
		errno = l.send(packet, size, unsafe.Pointer(&addr), unsafe.Sizeof(addr), flags)
	case to.Addr().Unmap().Is4():
		addr := unix.RawSockaddrInet4{Family: unix.AF_INET, Port: networkOrder(to.Port()), Addr: to.Addr().Unmap().As4()}
		errno = l.send(packet, size, unsafe.Pointer(&addr), unsafe.Sizeof(addr), flags)
	default:
		errno = unix.EAFNOSUPPORT
	}
	switch errno {
	case 0:
		return nil
	case unix.EAGAIN, unix.ENOBUFS: // the send buffer of the socket, or the queue of the interface
		return syscall.EAGAIN
	}
	return fmt.Errorf("to %v: %w", to, os.NewSyscallError("sendto", errno))
}

func (l *Link) send(packet []byte, size int, addr unsafe.Pointer, addrLen, flags uintptr) (errno syscall.Errno) {
	for range 1 + maxPending {
		if len(packet) > size {
			errno = l.sendSegments(packet, size, addr, addrLen)
		} else {
			_, _, errno = syscall.RawSyscall6(unix.SYS_SENDTO, uintptr(l.fd), uintptr(unsafe.Pointer(unsafe.SliceData(packet))), uintptr(len(packet)),
				flags, uintptr(addr), addrLen)
		}
		if errno == 0 || errno == unix.EAGAIN || errno == unix.ENOBUFS {
			break
		}
	}
	return errno
}

// networkOrder converts a port between the byte orders of the network and of the machine.
func networkOrder(port uint16) uint16 {
	b := (*[2]byte)(unsafe.Pointer(&port))
	return uint16(b[0])<<8 | uint16(b[1])
}

func (l *Link) isClosed() bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.closed
}

// Close implements comms.Link.
func (l *Link) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return nil
	}
	l.closed = true
	var err error
	if l.readable != nil {
		err = l.readable.Close() // waits until no read is in progress
	}
	if l.fd >= 0 {
		err = errors.Join(err, unix.Close(l.fd))
	}
	return err
}
