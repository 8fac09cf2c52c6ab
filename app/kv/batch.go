package kv

import (
	"encoding/binary"

	"github.com/edgeraft/edgeraft/raft/wire"
)

// Limits of the format.
const (
	MaxBatchCommands = 1000
	// MaxBatchBytes bounds the commands of a batch together.
	MaxBatchBytes = 512 << 10
	// MaxBatchFraming is what the lengths of the commands add to MaxOverhead.
	MaxBatchFraming = 3 * MaxBatchCommands
)

// Batch encodes opaque commands that share one entry: the length of each as an uvarint, and its bytes. Beyond a limit
// it has no effect.
func Batch(commands [][]byte) []byte {
	b := append(make([]byte, 0, 1+BatchBytes(commands)+len(commands)), formatBatch)
	for _, c := range commands {
		b = append(binary.AppendUvarint(b, uint64(len(c))), c...)
	}
	return b
}

// BatchBytes returns the bytes that count for MaxBatchBytes.
func BatchBytes(commands [][]byte) (n int) {
	for _, c := range commands {
		n += len(c)
	}
	return n
}

// CommandsIn returns the opaque commands in the result of Command or Batch, and nil for other bytes. The commands share
// b's memory.
func CommandsIn(b []byte) [][]byte {
	if len(b) > 0 && b[0] == formatOpaque {
		return [][]byte{b[1:]}
	}
	return decodeBatch(b)
}

// decodeBatch returns nil for anything but a valid Batch. The commands share b's memory.
func decodeBatch(b []byte) (commands [][]byte) {
	if len(b) == 0 || b[0] != formatBatch {
		return nil
	}
	in := wire.Reader{Rest: b[1:]}
	for len(in.Rest) > 0 && len(commands) < MaxBatchCommands {
		commands = append(commands, in.Take(in.Size(len(in.Rest))))
	}
	if !in.End() || BatchBytes(commands) > MaxBatchBytes {
		return nil
	}
	return commands
}
