package unit

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/edgeraft/edgeraft/internal/sys/proctree"
	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// execName is the first argument of a process that runs all commands of a unit under a lock, as
// systemd would. The settings of the unit follow. Each has a word like "[ExecStart]" and then its
// value. A command starts with its prefix, which may be "".
const execName = "unit-exec"

// execSettings has the settings that may be in the arguments.
var execSettings = []string{
	"Type", "PIDFile", "KillMode", "KillSignal", "ExecStartPre", "ExecStart", "ExecStartPost", "ExecStop", "ExecStopPost",
}

// pidFileTime is the time in which a daemon must write its PID file. Some daemons write it after
// the end of their parent.
const pidFileTime = 5 * time.Second

// IsExec reports whether a process with these arguments must run the commands of a unit. Its main
// function must call only Exec.
func IsExec(args []string) bool { return len(args) > 2 && args[1] == execName }

// service is a running unit. It belongs to one goroutine.
type service struct {
	settings map[string][][]string
	main     int  // main process; a daemon is an orphan that this process has adopted
	ended    bool // main has ended with the exit code
	code     int
	signals  chan os.Signal
}

// Exec runs the commands of a unit, and exits with the exit code of the main command.
func Exec(args []string) {
	// The kernel kills a child when the thread that started it ends.
	runtime.LockOSThread()
	proctree.AdoptOrphans()
	s := &service{settings: parseExec(args[2:]), signals: make(chan os.Signal, 64)}
	signal.Notify(s.signals, syscall.SIGCHLD, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGUSR1, syscall.SIGUSR2)
	code, err := s.run()
	if err = errors.Join(err, s.runAll("ExecStopPost")); err != nil {
		fmt.Fprintf(os.Stderr, "edgeraft lock: %v\n", err)
		code = max(code, 1)
	}
	os.Exit(code)
}

func parseExec(words []string) map[string][][]string {
	settings := map[string][][]string{}
	name := ""
	for _, word := range words {
		if inner := strings.Trim(word, "[]"); "["+inner+"]" == word && slices.Contains(execSettings, inner) {
			name = inner
			settings[name] = append(settings[name], nil)
			continue
		}
		last := len(settings[name]) - 1
		settings[name][last] = append(settings[name][last], word)
	}
	return settings
}

// value returns a setting that has one word, or "".
func (s *service) value(name string) string {
	if values := s.settings[name]; len(values) > 0 {
		return values[0][0]
	}
	return ""
}

// run runs the service until its main process ends, and returns the exit code.
func (s *service) run() (code int, err error) {
	if err := s.runAll("ExecStartPre"); err != nil {
		return 1, err
	}
	if s.main, err = s.start(s.settings["ExecStart"][0], true); err != nil {
		return 1, err
	}
	if s.value("Type") == "forking" {
		if code := s.await(s.main); code != 0 {
			return code, nil
		}
		if s.main, err = s.findDaemon(); err != nil {
			return 1, err
		}
		s.ended = false
	}
	if err := s.runAll("ExecStartPost"); err != nil {
		return 1, err // the guard kills the main process
	}
	for received := range s.signals {
		switch received {
		case syscall.SIGCHLD:
			for pid := 1; pid > 0; {
				pid, _ = s.reap(unix.WNOHANG)
			}
		case syscall.SIGTERM, syscall.SIGINT:
			err = errors.Join(err, s.runAll("ExecStop"))
			s.kill()
		default:
			_ = unix.Kill(s.main, received.(syscall.Signal)) // the process may have ended
		}
		if s.ended {
			return s.code, err
		}
	}
	return 1, err // not reached: the channel is never closed
}

// start starts a command. With a process group of its own, the command does not get the signals of
// the wrapper.
func (s *service) start(words []string, ownGroup bool) (pid int, err error) {
	words = slices.Clone(words[1:])
	for i := range words { // systemd does not know the main process
		words[i] = strings.NewReplacer("${MAINPID}", strconv.Itoa(s.main), "$MAINPID", strconv.Itoa(s.main)).Replace(words[i])
	}
	c := exec.Command(words[0], words[1:]...)
	c.Stdin, c.Stdout, c.Stderr = os.Stdin, os.Stdout, os.Stderr
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: ownGroup, Pdeathsig: syscall.SIGKILL}
	if s.main != 0 {
		c.Env = append(os.Environ(), "MAINPID="+strconv.Itoa(s.main))
	}
	if err := c.Start(); err != nil {
		return 0, err
	}
	pid = c.Process.Pid
	return pid, c.Process.Release()
}

// runAll runs the commands of a setting in their order. It stops after a failure.
func (s *service) runAll(setting string) error {
	for _, command := range s.settings[setting] {
		pid, err := s.start(command, false)
		if err == nil {
			if code := s.await(pid); code != 0 {
				err = fmt.Errorf("exit code %d", code)
			}
		}
		if err != nil && !strings.Contains(command[0], "-") {
			return fmt.Errorf("%s=%s: %w", setting, strings.Join(command[1:], " "), err)
		}
	}
	return nil
}

// await returns the exit code of a child.
func (s *service) await(child int) int {
	for {
		switch pid, code := s.reap(0); pid {
		case child:
			return code
		case 0:
			return 1 // there is no such child
		}
	}
}

// reap waits for the end of any child, and returns its exit code in the form of a shell. Without a
// child it returns 0.
func (s *service) reap(options int) (pid, code int) {
	var status unix.WaitStatus
	pid, err := unix.Wait4(-1, &status, options, nil)
	for errors.Is(err, unix.EINTR) {
		pid, err = unix.Wait4(-1, &status, options, nil)
	}
	if err != nil {
		return 0, 0
	}
	if code = status.ExitStatus(); status.Signaled() {
		code = 128 + int(status.Signal())
	}
	if pid == s.main {
		s.ended, s.code = true, code
	}
	return pid, code
}

// findDaemon finds the main process of a service that runs in the background. This is the process
// in the PID file, or the only child.
func (s *service) findDaemon() (int, error) {
	end := time.Now().Add(pidFileTime)
	for {
		pid, err := s.daemonPID()
		if err == nil && slices.Contains(proctree.Descendants(os.Getpid()), pid) {
			return pid, nil
		}
		if err == nil { // the file may be old, and name a process of another program
			err = fmt.Errorf("process %d in %s is not of this service", pid, s.value("PIDFile"))
		}
		if time.Now().After(end) {
			return 0, fmt.Errorf("the service went into the background, and its main process was not found: %w", err)
		}
		<-time.After(20 * time.Millisecond)
	}
}

const maxPIDFileBytes = 4 << 10

func (s *service) daemonPID() (int, error) {
	path := s.value("PIDFile")
	if path == "" {
		children := proctree.Children(os.Getpid())
		if len(children) != 1 {
			return 0, fmt.Errorf("there are %d candidates; the unit needs PIDFile=", len(children))
		}
		return children[0], nil
	}
	text, err := smallfile.Read(path, maxPIDFileBytes)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(strings.TrimSpace(string(text)))
}

// kill sends the unit's KillSignal= to the main process. If KillMode= allows it, the whole process
// group gets the signal.
func (s *service) kill() {
	if s.ended || s.value("KillMode") == "none" {
		return
	}
	sig, to := syscall.SIGTERM, s.main
	if name := s.value("KillSignal"); name != "" {
		sig = unix.SignalNum(name)
	}
	group, err := unix.Getpgid(to)
	if mode := s.value("KillMode"); err == nil && mode != "mixed" && mode != "process" {
		to = -group
	}
	_ = unix.Kill(to, sig) // the process may have ended
}
