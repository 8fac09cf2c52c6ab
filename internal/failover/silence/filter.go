package silence

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/cilium/ebpf/asm"
	"golang.org/x/sys/unix"
)

// timeShift converts nanoseconds to the unit of the deadline, about a millisecond. The kernel copies the
// deadline in two halves on 32-bit processors, and in this unit the upper half changes once in 52 days.
const timeShift = 20

// A call takes R1 to R5 and destroys them, and returns R0. These registers outlast it.
const (
	packetRegister   = asm.R6
	deadlineRegister = asm.R7
)

// Places on the stack.
const (
	keyOnStack    = -4
	headerOnStack = -16
)

// filter returns the program of a Gate. It passes every packet before the deadline in the map, and after it
// only TCP resets, which carry no data and free the peer.
func filter(deadlineMap int) ([]byte, error) {
	const (
		ipv4Protocol = 9  // offset in the IPv4 header
		ipv6Next     = 6  // offset in the IPv6 header
		ipv6Length   = 40 // of that header
		tcpFlags     = 13 // offset in the TCP header
		tcpReset     = 0x04
	)
	program := slices.Concat(
		asm.Instructions{
			asm.Mov.Reg(packetRegister, asm.R1),
			asm.StoreImm(asm.RFP, keyOnStack, 0, asm.Word),
			asm.LoadMapPtr(asm.R1, deadlineMap),
			asm.Mov.Reg(asm.R2, asm.RFP),
			asm.Add.Imm(asm.R2, keyOnStack),
			asm.FnMapLookupElem.Call(),
			asm.JEq.Imm(asm.R0, 0, "drop"),
			asm.LoadMem(deadlineRegister, asm.R0, 0, asm.DWord),
			asm.FnKtimeGetBootNs.Call(),
			asm.RSh.Imm(asm.R0, timeShift),
			asm.JLT.Reg(asm.R0, deadlineRegister, "pass"),
			asm.Mov.Imm(asm.R2, 0),
		},
		readPacket(ipv4Protocol+1),
		asm.Instructions{
			// R1 becomes the protocol, and R2 the length of the IP header.
			asm.LoadMem(asm.R2, asm.RFP, headerOnStack, asm.Byte),
			asm.JGE.Imm(asm.R2, 6<<4, "ipv6"),
			asm.LoadMem(asm.R1, asm.RFP, headerOnStack+ipv4Protocol, asm.Byte),
			asm.And.Imm(asm.R2, 0x0f),
			asm.Mul.Imm(asm.R2, 4),
			asm.Ja.Label("transport"),
			asm.LoadMem(asm.R1, asm.RFP, headerOnStack+ipv6Next, asm.Byte).WithSymbol("ipv6"),
			asm.Mov.Imm(asm.R2, ipv6Length),

			asm.JNE.Imm(asm.R1, unix.IPPROTO_TCP, "drop").WithSymbol("transport"),
			asm.Add.Imm(asm.R2, tcpFlags),
		},
		readPacket(1),
		asm.Instructions{
			asm.LoadMem(asm.R1, asm.RFP, headerOnStack, asm.Byte),
			asm.JSet.Imm(asm.R1, tcpReset, "pass"),
			asm.Mov.Imm(asm.R0, 0).WithSymbol("drop"),
			asm.Return(),
			asm.Mov.Imm(asm.R0, 1).WithSymbol("pass"),
			asm.Return(),
		},
	)
	var code bytes.Buffer
	if err := program.Marshal(&code, binary.LittleEndian); err != nil { // all targets are little-endian
		return nil, err
	}
	return code.Bytes(), nil
}

// readPacket copies bytes from the offset in R2 to headerOnStack. A packet that is too short is dropped.
func readPacket(size int32) asm.Instructions {
	return asm.Instructions{
		asm.Mov.Reg(asm.R1, packetRegister),
		asm.Mov.Reg(asm.R3, asm.RFP),
		asm.Add.Imm(asm.R3, headerOnStack),
		asm.Mov.Imm(asm.R4, size),
		asm.FnSkbLoadBytes.Call(),
		asm.JNE.Imm(asm.R0, 0, "drop"),
	}
}
