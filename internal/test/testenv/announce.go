package testenv

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
)

var announced sync.Map // the reasons, as keys

// announce tells the person who typed `go test ./...` why tests are left out, once for each reason. Without -v,
// go test discards the output of a package that passes, so the line goes to the standard error of go itself.
func announce(why string) {
	if testing.Verbose() {
		return // the reason is printed with the test
	}
	if _, again := announced.LoadOrStore(why, true); again {
		return
	}
	parent := fmt.Sprint("/proc/", os.Getppid())
	if program, _ := os.Readlink(parent + "/exe"); filepath.Base(program) != "go" {
		return
	}
	stderr, err := os.OpenFile(parent+"/fd/2", os.O_WRONLY|syscall.O_NONBLOCK|syscall.O_NOCTTY, 0)
	if err != nil {
		return
	}
	defer stderr.Close()
	// In a file, the writes of go have their own offset, and would overwrite the line.
	if info, err := stderr.Stat(); err == nil && !info.Mode().IsRegular() {
		fmt.Fprintf(stderr, "NOT TESTED in %s: %s\n", filepath.Base(os.Args[0]), why)
	}
}
