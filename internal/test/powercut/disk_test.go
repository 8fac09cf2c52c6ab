package powercut_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/powercut"
)

// shell runs a script in a separate process, which enters dir after its start.
func shell(t *testing.T, dir, script string) string {
	t.Helper()
	cmd := exec.Command("sh", "-eu", "-c", "cd "+dir+"\n"+script)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

// TestDiskRecords checks that a program sees an ordinary file system, and that the recording has
// all changes in order.
func TestDiskRecords(t *testing.T) {
	disk, dir := mount(t, newStory(smallRing).rec)
	disk.Mark(7)
	got := shell(t, dir, `
		mkdir d
		printf 0123456789 > d/a.new
		sync d/a.new
		mv d/a.new d/a
		sync d
		printf ab | dd of=d/a bs=1 seek=4 conv=notrunc 2>/dev/null
		truncate -s 8 d/a
		printf x > d/b
		printf y > d/b
		rm d/b
		cat d/a
		ls d`)
	unmount(t, disk)
	if want := "0123ab67a\n"; got != want {
		t.Errorf("the program saw %q, want %q", got, want)
	}
	var kinds []string
	for _, e := range disk.Recording().Events {
		kinds = append(kinds, e.Kind.String())
	}
	// The shell's > truncates an existing file, so the second write to b follows a truncate.
	want := "mark mkdir create write sync rename sync write truncate create write truncate write remove"
	if text := strings.ReplaceAll(strings.Join(kinds, " "), "write write", "write"); text != want {
		t.Errorf("recorded\n%s, want\n%s", text, want)
	}
}

// TestDiskGoesOn mounts the end of a recording, and then a state after a power cut.
func TestDiskGoesOn(t *testing.T) {
	disk, dir := mount(t, newStory(smallRing).rec)
	shell(t, dir, "mkdir d; printf synced > d/a; sync d/a; sync d; sync .; printf ' or not' >> d/a")
	unmount(t, disk)
	rec := disk.Recording()

	disk, dir = mount(t, rec)
	if got := shell(t, dir, "cat d/a; sync d/a"); got != "synced or not" {
		t.Errorf("after a kill: %q", got)
	}
	unmount(t, disk)
	h := powercut.NewHistory(disk.Recording(), powercut.Faults{})
	if n := h.InFlight(h.Len() - 1); n != 0 {
		t.Errorf("%d changes are in flight after the sync of the second process", n)
	}

	h = powercut.NewHistory(rec, powercut.Faults{})
	disk, dir = mount(t, powercut.Recording{Base: h.State(h.Len()-1, powercut.Nothing, 1)})
	if got := shell(t, dir, "cat d/a"); got != "synced" {
		t.Errorf("after a cut: %q", got)
	}
	unmount(t, disk)
}

// TestDiskFails checks that a fault makes one call of the program fail, and that only a failed sync
// is recorded.
func TestDiskFails(t *testing.T) {
	disk, dir := mount(t, newStory(smallRing).rec)
	shell(t, dir, "printf old > a; sync a; sync .; printf new > a")
	fault, _, _ := once(disk, 1, syscall.EIO)
	disk.Fail(fault)
	if err := exec.Command("sync", filepath.Join(dir, "a")).Run(); err == nil {
		t.Error("the sync did not fail")
	}
	shell(t, dir, "sync a") // this sync reports success although the data is lost
	fault, _, _ = once(disk, 1, syscall.ENOSPC)
	disk.Fail(fault)
	before := disk.Len()
	if out, err := exec.Command("sh", "-c", "printf more >> "+filepath.Join(dir, "a")).CombinedOutput(); err == nil {
		t.Errorf("the write did not fail: %s", out)
	}
	if disk.Len() != before {
		t.Error("a write that failed is in the recording")
	}
	unmount(t, disk)
	h := powercut.NewHistory(disk.Recording(), powercut.Faults{})
	got, err := h.State(h.Len()-1, powercut.Nothing, 1).ReadFile("a")
	if err != nil || string(got) != "old" {
		t.Errorf("after a failed sync, and one that said it was well, there is %q, %v; want the old", got, err)
	}
}

// TestMaterialise checks that a state is copied to a directory with the same content.
func TestMaterialise(t *testing.T) {
	disk, dir := mount(t, newStory(smallRing).rec)
	want := shell(t, dir, "mkdir d; : > d/empty; printf text > d/a; truncate -s 20000 d/a; printf end >> d/a; cat d/a")
	unmount(t, disk)
	h := powercut.NewHistory(disk.Recording(), powercut.Faults{})
	to := filepath.Join(scratch(t), "there")
	if err := h.Cached(h.Len() - 1).Materialise(to); err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(filepath.Join(to, "d", "a"))
	if err != nil || string(got) != want || len(want) != 20003 {
		t.Errorf("%d bytes, want these %d: %v", len(got), len(want), err)
	}
	if info, err := os.Stat(filepath.Join(to, "d", "empty")); err != nil || info.Size() != 0 {
		t.Errorf("the empty file: %v, %v", info, err)
	}
}

// TestNotInTheProduct checks that no released program includes this package or FUSE.
func TestNotInTheProduct(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", "../../../cmd/...", "../../../examples/...").Output()
	if err != nil {
		t.Fatal(err)
	}
	for name := range strings.Lines(string(out)) {
		if strings.Contains(name, "go-fuse") || strings.Contains(name, "internal/test/powercut") {
			t.Errorf("a program imports %s", name)
		}
	}
}
