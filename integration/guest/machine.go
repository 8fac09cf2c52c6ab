package guest

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// patience limits a boot, a command and each wait. Only a failing test reaches it.
const patience = 3 * time.Minute

// emulators has the command line for each architecture. QEMU's board "virt" has no ARMv6 processor.
var emulators = map[string]string{
	"armhf": "qemu-system-arm -M virt,highmem=off -cpu cortex-a7",
	"arm64": "qemu-system-aarch64 -M virt -cpu cortex-a76",
}

// machine is the guest.
type machine struct {
	t      testing.TB
	system system
	net    *lab.Network
	device int
	tap    string
	image  string // the folder with the kernel
	dir    string // has the card and the socket of the console
	share  string // the guest reads it as /share
	qemu   *lab.Process
	// emulator is the start of the command line.
	emulator string
	// commandLimit is the time for the answer to a command.
	commandLimit time.Duration

	mu      sync.Mutex // held during a command
	console net.Conn
	answers *bufio.Reader
}

func newMachine(t testing.TB, s system, network *lab.Network, device int) *machine {
	t.Helper()
	lab.NeedCommand(t, strings.Fields(emulators[s.arch])[0], "qemu-system-arm")
	m := &machine{t: t, system: s, net: network, device: device, tap: network.Tap(device), image: s.image(t), dir: t.TempDir(), share: t.TempDir()}
	m.emulator = emulators[s.arch]
	m.commandLimit = patience
	execute(t, exec.Command("cp", "--sparse=always", filepath.Join(m.image, "card.img"), m.dir))
	return m
}

// boot returns when the guest takes commands.
func (m *machine) boot() {
	m.t.Helper()
	socket := filepath.Join(m.dir, "console")
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: socket})
	must(m.t, err)
	defer listener.Close()
	// Raspberry Pi OS also disables the memory controller.
	cmdline := "console=ttyAMA0 quiet mitigations=off cryptomgr.notests cgroup_disable=memory address=" + m.net.Addr(m.device) + "/24"
	m.qemu = m.net.Start(m.device, lab.Command{Name: "qemu", Args: append(strings.Fields(m.emulator),
		"-m", "512", "-smp", "1", "-nodefaults", "-display", "none", "-serial", "file:/dev/stdout",
		"-kernel", filepath.Join(m.image, "vmlinuz"), "-initrd", filepath.Join(m.image, "initrd"), "-append", cmdline,
		"-drive", "if=none,id=card,format=raw,cache=unsafe,file="+filepath.Join(m.dir, "card.img"), "-device", "virtio-blk-device,drive=card",
		"-netdev", "tap,id=lan,script=no,downscript=no,ifname="+m.tap, "-device", "virtio-net-device,netdev=lan",
		"-fsdev", "local,id=share,security_model=none,readonly=on,path="+m.share, "-device", "virtio-9p-device,fsdev=share,mount_tag=share",
		"-chardev", "socket,id=console,path="+socket, "-device", "virtio-serial-device", "-device", "virtconsole,chardev=console",
		"-device", "virtio-rng-device",
	)})
	must(m.t, listener.SetDeadline(time.Now().Add(patience)))
	m.console, err = listener.Accept()
	must(m.t, err)
	m.answers = bufio.NewReader(m.console)
	if _, err := m.answer(); err != nil {
		m.t.Fatalf("boot the guest: %v", err)
	}
}

// cutPower loses the guest's page cache. What it has given to its disk stays, flushed or not.
func (m *machine) cutPower() {
	m.t.Helper()
	m.qemu.Kill()
	must(m.t, m.console.Close())
}

// try runs a command of bash in the guest, and returns its output and its errors as one text.
func (m *machine) try(command string) (string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, err := fmt.Fprintln(m.console, base64.StdEncoding.EncodeToString([]byte(command))); err != nil {
		return "", fmt.Errorf("send %q to the guest: %w", command, err)
	}
	out, err := m.answer()
	if err != nil {
		return out, fmt.Errorf("%q in the guest: %w\n%s", command, err, out)
	}
	return out, nil
}

// answer reads one line of image/console.sh.
func (m *machine) answer() (string, error) {
	if err := m.console.SetReadDeadline(time.Now().Add(m.commandLimit)); err != nil {
		return "", err
	}
	line, err := m.answers.ReadString('\n')
	if err != nil {
		m.console.Close() // a late answer would pass for that of the next command
		return "", err
	}
	code, encoded, _ := strings.Cut(strings.TrimSpace(line), " ")
	out, err := base64.StdEncoding.DecodeString(encoded)
	if err != nil {
		return line, err
	}
	if code != "0" {
		return string(out), fmt.Errorf("exit code %s", code)
	}
	return string(out), nil
}

func (m *machine) run(command string) string {
	m.t.Helper()
	out, err := m.try(command)
	must(m.t, err)
	return strings.TrimSpace(out)
}

// await repeats a command until it succeeds. The loop runs in the guest, and leaves its one core to edgeraft.
func (m *machine) await(command string) {
	m.t.Helper()
	m.run(fmt.Sprintf("until %s; do ((SECONDS < %.0f)) || exit 1; sleep 1; done", command, patience.Seconds()/2))
}

// keep runs the commands of a person until Ctrl-C.
func (m *machine) keep() {
	ctx, stop := signal.NotifyContext(m.t.Context(), os.Interrupt)
	defer stop()
	socket := filepath.Join(m.dir, "commands")
	listener, err := net.Listen("unix", socket)
	must(m.t, err)
	defer listener.Close()
	go http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		command, err := io.ReadAll(r.Body)
		if err != nil {
			return // the client has left
		}
		out, err := m.try(string(command))
		if err != nil {
			out = err.Error()
		}
		fmt.Fprint(w, out)
	}))
	fmt.Printf("The guest runs until Ctrl-C (process %d), and reads %s as /share. To run a command in it:\n", os.Getpid(), m.share)
	fmt.Printf("  curl --unix-socket %s guest --data-binary 'edgeraft status'\n", socket)
	<-ctx.Done()
}
