package udpcomms

import (
	"errors"
	"net/netip"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/raft"
)

// The kernel can cut one buffer into datagrams (UDP_SEGMENT, since Linux 4.18), and join those that
// arrive together (UDP_GRO, since 5.0). Then they pass the network stack as one packet. See udp(7).
const (
	maxSegments   = 64
	maxBatchBytes = 65000
	// maxJoined is the length of the longest run of datagrams that the kernel joins.
	maxJoined = 1 << 16
)

// segmentControl is the control message of UDP_SEGMENT, which has a uint16, and of UDP_GRO, which has
// an int32.
type segmentControl struct {
	header unix.Cmsghdr
	value  [4]byte
}

// enableBatches uses what the kernel offers. Older kernels and qemu-user refuse the options.
func (l *Link) enableBatches() {
	l.segments.Store(unix.SetsockoptInt(l.fd, unix.SOL_UDP, unix.UDP_SEGMENT, 0) == nil)
	_ = unix.SetsockoptInt(l.fd, unix.SOL_UDP, unix.UDP_GRO, 1) // without it each read returns one datagram
}

// DisableBatches makes the kernel handle each datagram by itself, in both directions.
func (l *Link) DisableBatches() {
	l.segments.Store(false)
	_ = unix.SetsockoptInt(l.fd, unix.SOL_UDP, unix.UDP_GRO, 0) // a kernel that refuses it joins nothing
}

// SendBatch implements comms.BatchLink.
func (l *Link) SendBatch(packets []byte, size int, _ raft.NodeID, to netip.AddrPort) (sent int, err error) {
	if size <= 0 || size > maxBatchBytes {
		return 0, syscall.EINVAL
	}
	together := l.segments.Load()
	for sent < len(packets) {
		n := size
		if together {
			n *= min(maxSegments, maxBatchBytes/size)
		}
		n = min(n, len(packets)-sent)
		switch err := l.sendTo(packets[sent:sent+n], size, to, 0); {
		case err == nil:
			sent += n
		case n <= size || errors.Is(err, syscall.EAGAIN):
			return sent, err
		default: // single datagrams may still pass, for example a path with a small MTU
			together = false
			if errors.Is(err, syscall.EIO) { // the interface computes no checksums
				l.segments.Store(false)
			}
		}
	}
	return sent, nil
}

// sendSegments sends datagrams of size bytes with one system call.
func (l *Link) sendSegments(packets []byte, size int, addr unsafe.Pointer, addrLen uintptr) syscall.Errno {
	control := segmentControl{header: unix.Cmsghdr{Level: unix.SOL_UDP, Type: unix.UDP_SEGMENT}}
	control.header.SetLen(unix.CmsgLen(2))
	*(*uint16)(unsafe.Pointer(&control.value)) = uint16(size)
	data := unix.Iovec{Base: &packets[0]}
	data.SetLen(len(packets))
	m := unix.Msghdr{Name: (*byte)(addr), Namelen: uint32(addrLen), Iov: &data, Iovlen: 1, Control: (*byte)(unsafe.Pointer(&control))}
	m.SetControllen(int(unsafe.Sizeof(control)))
	_, _, errno := syscall.RawSyscall(unix.SYS_SENDMSG, uintptr(l.fd), uintptr(unsafe.Pointer(&m)), 0)
	return errno
}

// receive reads the datagrams that the kernel has joined, or a single one. It sets from and segment.
func (l *Link) receive(buf []byte) (int, syscall.Errno) {
	var control segmentControl
	data := unix.Iovec{Base: &buf[0]}
	data.SetLen(len(buf))
	m := unix.Msghdr{
		Name: (*byte)(unsafe.Pointer(&l.from)), Namelen: uint32(unsafe.Sizeof(l.from)),
		Iov: &data, Iovlen: 1, Control: (*byte)(unsafe.Pointer(&control)),
	}
	m.SetControllen(int(unsafe.Sizeof(control)))
	n, _, errno := syscall.RawSyscall(unix.SYS_RECVMSG, uintptr(l.fd), uintptr(unsafe.Pointer(&m)), 0)
	l.segment = int(n)
	if control.header.Level == unix.SOL_UDP && control.header.Type == unix.UDP_GRO {
		l.segment = max(int(*(*int32)(unsafe.Pointer(&control.value))), 1)
	}
	return int(n), errno
}
