package silence

import (
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The parts of union bpf_attr (bpf(2)) that a Gate needs. The loader of cilium/ebpf would not fit the ARMv6 binary.
// Each 64-bit field is at a multiple of 8, so the layout is the same on 32-bit processors.
type (
	mapCreate struct{ kind, keySize, valueSize, entries uint32 }
	mapUpdate struct {
		fd, _         uint32
		key, value, _ uint64
	}
	programLoad struct {
		kind, length      uint32
		code, licence     uint64
		_                 [3]uint64 // the log, the kernel version and flags
		name              objectName
		_, expectedAttach uint32
	}
	attachment   struct{ group, program, kind, flags uint32 }
	programQuery struct {
		group, kind, _, _ uint32
		ids               uint64
		count, _          uint32
		_                 [4]uint64 // later kernels write here
	}
	byID      struct{ id, _, _ uint32 }
	infoQuery struct {
		fd, size uint32
		info     uint64
	}
	// programInfo is the start of struct bpf_prog_info.
	programInfo struct {
		_      [13]uint32
		maps   uint32
		mapIDs uint64
		name   objectName
	}
	objectName [unix.BPF_OBJ_NAME_LEN]byte
)

func bpf[T any](command uintptr, attr *T) (int, error) {
	result, _, errno := unix.Syscall(unix.SYS_BPF, command, uintptr(unsafe.Pointer(attr)), unsafe.Sizeof(*attr))
	if errno != 0 {
		return -1, errno
	}
	return int(result), nil
}

// address returns a pointer as a field of bpf_attr. It is valid until pins is unpinned.
func address[T any](pins *runtime.Pinner, p *T) uint64 {
	pins.Pin(p)
	return uint64(uintptr(unsafe.Pointer(p)))
}
