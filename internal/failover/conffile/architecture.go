package conffile

import (
	"encoding/binary"
	"fmt"
	"os"
	"syscall"

	"github.com/edgeraft/edgeraft/internal/sys/safepath"
)

// machines has Docker's names for the values of e_machine in elf(5).
var machines = map[uint16]string{3: "386", 40: "arm", 62: "amd64", 183: "arm64", 243: "riscv64"}

// Architecture returns that of a program, or for a script that of the system's shell. Neither the kernel nor edgeraft's
// own binary would tell: a Pi 4 runs a 32-bit system on a 64-bit kernel.
func Architecture(program string) string {
	if machine := machineOf(program); machine != "" {
		return machine
	}
	return machineOf("/bin/sh")
}

func machineOf(path string) string {
	f, err := safepath.Open(path, os.O_RDONLY|syscall.O_NONBLOCK)
	if err != nil {
		return ""
	}
	defer f.Close()
	var header [20]byte
	if _, err := f.ReadAt(header[:], 0); err != nil || string(header[:4]) != "\x7fELF" {
		return ""
	}
	machine := binary.NativeEndian.Uint16(header[18:])
	if name, ok := machines[machine]; ok {
		return name
	}
	return fmt.Sprint("ELF machine ", machine)
}
