package execwatch

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

// maxListBytes is the kernel's usual limit for the arguments and variables of a process together.
const maxListBytes = 2 << 20

var errOtherProgram = errors.New("the process does not run the program")

// Process is a program just after its start.
type Process struct {
	ID        int
	Began     string // in ticks since the boot, which tells it from a later process with its ID
	Args, Env []string
	Dir       string
	Parent    int
	User      int   // the real ID
	Groups    []int // the real ID, and the supplementary ones
}

// Lives reports whether the process has not ended yet.
func (p Process) Lives() bool { return p.Began != "" && beginning(p.ID) == p.Began }

// beginning returns "" for a process that has ended, even if its parent has not noticed that.
func beginning(pid int) string {
	const state, startTime = 0, 19 // the fields after the name, in proc_pid_stat(5)
	text, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	fields := strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))
	if len(fields) <= startTime || fields[state] == "Z" {
		return ""
	}
	return fields[startTime]
}

// Getenv returns "" for a variable that the process lacks.
func (p Process) Getenv(name string) string {
	for _, entry := range p.Env {
		if value, found := strings.CutPrefix(entry, name+"="); found {
			return value
		}
	}
	return ""
}

// MayWrite reports whether the owner and the mode of a file let the process write to it.
func (p Process) MayWrite(file fs.FileInfo) bool {
	owner := file.Sys().(*syscall.Stat_t)
	switch {
	case p.User == 0:
		return true
	case p.User == int(owner.Uid):
		return file.Mode()&0o200 != 0
	case slices.Contains(p.Groups, int(owner.Gid)):
		return file.Mode()&0o020 != 0
	}
	return file.Mode()&0o002 != 0
}

// describe checks the program before and after it reads. Otherwise the words could be those of a shell, and the user
// that of a sudo which has taken the place of the program.
func describe(pid int, program fs.FileInfo) (p Process, err error) {
	dir := "/proc/" + strconv.Itoa(pid)
	if err := checkRuns(dir, program); err != nil {
		return p, err
	}
	p.ID = pid
	p.Began = beginning(pid)
	if p.Args, err = readList(dir + "/cmdline"); err != nil {
		return p, err
	}
	if len(p.Args) == 0 { // the kernel sets them last
		return p, errOtherProgram
	}
	if p.Env, err = readList(dir + "/environ"); err != nil {
		return p, err
	}
	if p.Dir, err = os.Readlink(dir + "/cwd"); err != nil {
		return p, err
	}
	if err := p.readIDs(dir + "/status"); err != nil {
		return p, err
	}
	return p, checkRuns(dir, program)
}

func checkRuns(dir string, program fs.FileInfo) error {
	runs, err := os.Stat(dir + "/exe")
	if err == nil && !os.SameFile(runs, program) {
		return errOtherProgram
	}
	return err
}

func readList(path string) ([]string, error) {
	text, err := smallfile.Read(path, maxListBytes)
	if err != nil || len(text) == 0 {
		return nil, err
	}
	return strings.Split(strings.TrimSuffix(string(text), "\x00"), "\x00"), nil
}

// readIDs reads a file status of proc(5).
func (p *Process) readIDs(path string) error {
	text, err := smallfile.Read(path, maxListBytes)
	if err != nil {
		return err
	}
	ids := map[string][]int{}
	for line := range strings.Lines(string(text)) {
		name, values, _ := strings.Cut(line, ":")
		for value := range strings.FieldsSeq(values) {
			if id, err := strconv.Atoi(value); err == nil {
				ids[name] = append(ids[name], id)
			}
		}
	}
	if len(ids["Uid"]) != 4 || len(ids["Gid"]) != 4 || len(ids["PPid"]) != 1 {
		return fmt.Errorf("%s lacks an ID", path)
	}
	p.Parent = ids["PPid"][0]
	p.User = ids["Uid"][0]
	p.Groups = append(ids["Groups"], ids["Gid"][0])
	return nil
}
