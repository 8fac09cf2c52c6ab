package guest

import (
	"fmt"
	"os/exec"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// countingEmulator has a clock that advances by 2 ns with each instruction, so the load of this machine changes no
// figure.
const countingEmulator = "qemu-system-arm -M virt,highmem=off -cpu cortex-a7,neon=%t -icount shift=1,sleep=off"

// BootCounting boots Debian for armhf with a clock that counts instructions, and with copies of these files in
// /share. It returns a function that runs a command line there.
func BootCounting(t testing.TB, neon bool, files ...string) (run func(command string) (string, error)) {
	m := newMachine(t, systems["bookworm"], lab.New(t, 1), 1)
	m.emulator = fmt.Sprintf(countingEmulator, neon)
	m.commandLimit = 5 * patience
	for _, file := range files {
		execute(t, exec.Command("cp", file, m.share))
	}
	m.boot()
	return m.try
}
