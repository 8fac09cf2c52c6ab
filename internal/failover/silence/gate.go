package silence

import (
	"errors"
	"fmt"
	"runtime"
	"time"
	"unsafe"

	"github.com/cilium/ebpf/asm"
	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/raft"
)

// maxPrograms is the kernel's limit on the programs of one kind at a control group.
const maxPrograms = 64

// gateName marks the program, so that a later process finds it. A program with another map needs another name.
var gateName = objectName([]byte("edgeraft_gate\x00\x00\x00"))

// Gate is a BPF program that filters the outgoing packets of a control group and of all groups below it, also
// those of sockets whose process has ended. It stays when this process ends, and goes with the group. The
// methods of a nil Gate do nothing.
type Gate struct{ group, program, deadline int }

// OpenGate returns the gate of a control group. If there is none, it attaches one that is shut.
func OpenGate(dir string) (*Gate, error) {
	g := &Gate{group: -1, program: -1, deadline: -1}
	err := g.openGroup(dir)
	if err == nil {
		err = g.find()
	}
	if err == nil && g.program < 0 {
		err = g.attach()
	}
	if err != nil {
		g.Close()
		return nil, err
	}
	return g, nil
}

var errNoGate = errors.New("it has no packet gate")

// CheckGate returns nil if a gate is attached to a control group. It changes nothing, and needs root.
func CheckGate(dir string) error {
	g := &Gate{group: -1, program: -1, deadline: -1}
	defer g.Close()
	if err := g.openGroup(dir); err != nil {
		return err
	}
	if err := g.find(); err != nil {
		return err
	}
	if g.program < 0 {
		return errNoGate
	}
	return nil
}

func (g *Gate) openGroup(dir string) (err error) {
	if g.group, err = unix.Open(dir, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0); err != nil {
		return fmt.Errorf("open %s: %w", dir, err)
	}
	var fs unix.Statfs_t
	if unix.Fstatfs(g.group, &fs) != nil || fs.Type != unix.CGROUP2_SUPER_MAGIC {
		return errors.New("this system does not use cgroup v2")
	}
	return nil
}

// find leaves g.program at -1 if the group has no gate.
func (g *Gate) find() error {
	var pins runtime.Pinner
	defer pins.Unpin()
	ids := new([maxPrograms]uint32)
	query := programQuery{group: uint32(g.group), kind: unix.BPF_CGROUP_INET_EGRESS, ids: address(&pins, ids), count: maxPrograms}
	if _, err := bpf(unix.BPF_PROG_QUERY, &query); err != nil {
		return fmt.Errorf("list the BPF programs of the control group: %w", err)
	}
	for _, id := range ids[:query.count] {
		program, err := bpf(unix.BPF_PROG_GET_FD_BY_ID, &byID{id: id})
		if err != nil {
			return fmt.Errorf("open a BPF program of the control group: %w", err)
		}
		var deadline byID
		info := programInfo{maps: 1, mapIDs: address(&pins, &deadline.id)}
		_, err = bpf(unix.BPF_OBJ_GET_INFO_BY_FD, &infoQuery{uint32(program), uint32(unsafe.Sizeof(info)), address(&pins, &info)})
		if err != nil || info.name != gateName {
			_ = unix.Close(program)
			continue
		}
		g.program = program
		if g.deadline, err = bpf(unix.BPF_MAP_GET_FD_BY_ID, &deadline); err != nil {
			return fmt.Errorf("open the map of the BPF program: %w", err)
		}
		break
	}
	return nil
}

func (g *Gate) load() (err error) {
	restore := liftMemoryLimit()
	defer restore()
	if g.deadline, err = bpf(unix.BPF_MAP_CREATE, &mapCreate{kind: unix.BPF_MAP_TYPE_ARRAY, keySize: 4, valueSize: 8, entries: 1}); err != nil {
		return fmt.Errorf("make a BPF map: %w", err)
	}
	var pins runtime.Pinner
	defer pins.Unpin()
	code, err := filter(g.deadline)
	if err != nil {
		return fmt.Errorf("assemble the BPF program: %w", err)
	}
	g.program, err = bpf(unix.BPF_PROG_LOAD, &programLoad{
		kind: unix.BPF_PROG_TYPE_CGROUP_SKB, expectedAttach: unix.BPF_CGROUP_INET_EGRESS, name: gateName,
		length: uint32(len(code) / asm.InstructionSize), code: address(&pins, &code[0]), licence: address(&pins, new(byte)),
	})
	if err != nil {
		return fmt.Errorf("load a BPF program, which needs Linux 5.8: %w", err)
	}
	return nil
}

func (g *Gate) attach() error {
	if err := g.load(); err != nil {
		return err
	}
	// With this flag, the filters of systemd and Docker work beside the gate, and none can replace it.
	if _, err := bpf(unix.BPF_PROG_ATTACH, g.attachment(unix.BPF_F_ALLOW_MULTI)); err != nil {
		return fmt.Errorf("attach a BPF program to the control group: %w", err)
	}
	return nil
}

// Cover attaches the gate to a further control group, until that ends.
func (g *Gate) Cover(dir string) error {
	if g == nil {
		return nil
	}
	other := &Gate{group: -1, program: -1, deadline: -1}
	defer other.Close()
	if err := other.openGroup(dir); err != nil {
		return err
	}
	request := g.attachment(unix.BPF_F_ALLOW_MULTI)
	request.group = uint32(other.group)
	if err := other.find(); err != nil {
		return err
	}
	if other.program >= 0 {
		return nil // the group has a gate already
	}
	if _, err := bpf(unix.BPF_PROG_ATTACH, request); err != nil {
		return fmt.Errorf("attach the packet gate to %s: %w", dir, err)
	}
	return nil
}

func (g *Gate) attachment(flags uint32) *attachment {
	return &attachment{group: uint32(g.group), program: uint32(g.program), kind: unix.BPF_CGROUP_INET_EGRESS, flags: flags}
}

// PassUntil lets packets pass until a time, in milliseconds of CLOCK_BOOTTIME. 0 shuts the gate.
func (g *Gate) PassUntil(until raft.Time) error {
	if g == nil {
		return nil
	}
	var pins runtime.Pinner
	defer pins.Unpin()
	value := uint64(until) * uint64(time.Millisecond) >> timeShift
	update := mapUpdate{fd: uint32(g.deadline), key: address(&pins, new(uint32)), value: address(&pins, &value)}
	if _, err := bpf(unix.BPF_MAP_UPDATE_ELEM, &update); err != nil {
		return fmt.Errorf("set the deadline of the packet gate: %w", err)
	}
	return nil
}

// Detach removes the gate, so that all packets pass.
func (g *Gate) Detach() error {
	if g == nil {
		return nil
	}
	if _, err := bpf(unix.BPF_PROG_DETACH, g.attachment(0)); err != nil {
		return fmt.Errorf("remove the packet gate: %w", err)
	}
	return nil
}

// Close frees the descriptors, and leaves the gate as it is.
func (g *Gate) Close() {
	if g == nil {
		return
	}
	for _, fd := range []int{g.group, g.program, g.deadline} {
		if fd >= 0 {
			_ = unix.Close(fd)
		}
	}
}
