package silence

import "golang.org/x/sys/unix"

// timeShift converts nanoseconds to the unit of the deadline, about a millisecond. The kernel copies the
// deadline in two halves on 32-bit processors, and in this unit the upper half changes once in 52 days.
const timeShift = 20

// instruction is struct bpf_insn of the kernel. All targets are little-endian.
type instruction struct {
	code      uint8
	registers uint8 // the source in the upper half
	offset    int16
	value     int32
}

// The registers. A call takes r1 to r5 and destroys them, and returns r0.
const (
	r0, r1, r2, r3, r4 = 0, 1, 2, 3, 4
	packet             = 6
	deadline           = 7
	stack              = 10
)

// Helper functions of the kernel (bpf-helpers(7)).
const (
	mapLookupElem  = 1
	skbLoadBytes   = 26
	ktimeGetBootNs = 125
)

// label is the target of a jump.
type label int16

const (
	pass label = iota
	drop
	ipv6
	transport
	labels
)

// assembler collects instructions. Until link, the offset of a jump is its label.
type assembler struct {
	code  []instruction
	jumps []int
	at    [labels]int
}

func (a *assembler) emit(code, to, from uint8, offset int16, value int32) {
	a.code = append(a.code, instruction{code, from<<4 | to, offset, value})
}

func (a *assembler) compute(op, to uint8, value int32) { a.emit(unix.BPF_ALU64|op, to, 0, 0, value) }

func (a *assembler) copy(to, from uint8) {
	a.emit(unix.BPF_ALU64|unix.BPF_MOV|unix.BPF_X, to, from, 0, 0)
}

func (a *assembler) load(size, to, from uint8, offset int16) {
	a.emit(unix.BPF_LDX|unix.BPF_MEM|size, to, from, offset, 0)
}

func (a *assembler) pointTo(to uint8, onStack int32) {
	a.copy(to, stack)
	a.compute(unix.BPF_ADD, to, onStack)
}

func (a *assembler) call(helper int32) { a.emit(unix.BPF_JMP|unix.BPF_CALL, 0, 0, 0, helper) }

func (a *assembler) jump(condition, left, right uint8, value int32, to label) {
	a.jumps = append(a.jumps, len(a.code))
	a.emit(unix.BPF_JMP|condition, left, right, int16(to), value)
}

func (a *assembler) place(l label) { a.at[l] = len(a.code) }

func (a *assembler) verdict(l label, result int32) {
	a.place(l)
	a.compute(unix.BPF_MOV, r0, result)
	a.emit(unix.BPF_JMP|unix.BPF_EXIT, 0, 0, 0, 0)
}

// readPacket copies bytes from the offset in r2 to the stack. A packet that is too short is dropped.
func (a *assembler) readPacket(onStack, size int32) {
	a.copy(r1, packet)
	a.pointTo(r3, onStack)
	a.compute(unix.BPF_MOV, r4, size)
	a.call(skbLoadBytes)
	a.jump(unix.BPF_JNE, r0, 0, 0, drop)
}

func (a *assembler) link() []instruction {
	for _, i := range a.jumps {
		a.code[i].offset = int16(a.at[a.code[i].offset] - i - 1)
	}
	return a.code
}

// filter returns the program of a Gate. It passes every packet before the deadline in the map, and after it
// only TCP resets, which carry no data and free the peer.
func filter(deadlineMap int) []instruction {
	const (
		key, header            = -4, -16 // on the stack
		ipv4Protocol, ipv6Next = 9, 6    // offsets in the IP header
		ipv6Length, tcpFlags   = 40, 13
		tcpReset               = 0x04
	)
	var a assembler
	a.copy(packet, r1)
	a.emit(unix.BPF_ST|unix.BPF_MEM|unix.BPF_W, stack, 0, key, 0)
	a.emit(unix.BPF_LD|unix.BPF_IMM|unix.BPF_DW, r1, unix.BPF_PSEUDO_MAP_FD, 0, int32(deadlineMap))
	a.emit(0, 0, 0, 0, 0) // the upper half of that constant
	a.pointTo(r2, key)
	a.call(mapLookupElem)
	a.jump(unix.BPF_JEQ, r0, 0, 0, drop)
	a.load(unix.BPF_DW, deadline, r0, 0)
	a.call(ktimeGetBootNs)
	a.compute(unix.BPF_RSH, r0, timeShift)
	a.jump(unix.BPF_JLT|unix.BPF_X, r0, deadline, 0, pass)

	// r1 becomes the protocol, and r2 the length of the IP header.
	a.compute(unix.BPF_MOV, r2, 0)
	a.readPacket(header, ipv4Protocol+1)
	a.load(unix.BPF_B, r2, stack, header)
	a.jump(unix.BPF_JGE, r2, 0, 6<<4, ipv6)
	a.load(unix.BPF_B, r1, stack, header+ipv4Protocol)
	a.compute(unix.BPF_AND, r2, 0x0f)
	a.compute(unix.BPF_MUL, r2, 4)
	a.jump(unix.BPF_JA, 0, 0, 0, transport)
	a.place(ipv6)
	a.load(unix.BPF_B, r1, stack, header+ipv6Next)
	a.compute(unix.BPF_MOV, r2, ipv6Length)

	a.place(transport)
	a.jump(unix.BPF_JNE, r1, 0, unix.IPPROTO_TCP, drop)
	a.compute(unix.BPF_ADD, r2, tcpFlags)
	a.readPacket(header, 1)
	a.load(unix.BPF_B, r1, stack, header)
	a.jump(unix.BPF_JSET, r1, 0, tcpReset, pass)
	a.verdict(drop, 0)
	a.verdict(pass, 1)
	return a.link()
}
