package storage

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/sys/mounts"
	"github.com/edgeraft/edgeraft/internal/test/powercut"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// staged runs a script that mounts something at ./m, and returns the verdict on that.
func staged(t *testing.T, script string) Verdict {
	t.Helper()
	testenv.Root(t)
	top := t.TempDir()
	run := func(script string) {
		cmd := exec.Command("sh", "-ec", script)
		cmd.Dir = top
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", script, err, out)
		}
	}
	t.Cleanup(func() { run(`for d in m m low up; do umount -l $d 2>/dev/null || :; done`) }) // loop devices end with their mounts
	run(`mkdir m low up
		overlay() { mkdir up/data up/work; mount -t overlay -o "lowerdir=$PWD/low,upperdir=$PWD/up/data,workdir=$PWD/up/work" overlay m; }
		disk() { truncate -s 16M "$1"; mkfs.ext4 -q "$1"; mount -o loop "$1" "$2"; }
		` + script)
	before, _ := os.ReadDir(top + "/m")
	v := Judge(top + "/m/not/yet")
	if after, _ := os.ReadDir(top + "/m"); len(after) != len(before) {
		t.Errorf("the trial has left %v", after)
	}
	return v
}

func TestLifetime(t *testing.T) {
	for name, c := range map[string]struct {
		script string
		want   Lifetime
	}{
		"a disk":                             {"disk image m", Lasting},
		"tmpfs":                              {"mount -t tmpfs x m", InMemory},
		"a disk image in memory":             {"mount -t tmpfs x up; disk up/image m", InMemory},
		"an image that a sandbox hides":      {"disk up/image m; mount -t tmpfs x up", Lasting},
		"an image on a hidden overlay":       {"mount -t tmpfs x up; overlay; umount -l up; mount --bind m low; disk low/image m", InMemory},
		"an image below its own mount":       {"disk m/image m; touch m/image", Lasting},
		"the overlay of Bookworm":            {"mount -t tmpfs x up; overlay", InMemory},
		"the overlay of Bullseye":            {"mount -t tmpfs x up; overlay; umount -l up", InMemory},
		"that overlay when it is full":       {"mount -t tmpfs -o size=64k x up; overlay; umount -l up; cat /dev/zero >m/big || :", InMemory},
		"a hidden overlay on ramfs":          {"mount -t ramfs x up; overlay; umount -l up", InMemory},
		"an overlay on a disk":               {"disk image up; overlay", Lasting},
		"the overlay of a container":         {"disk image up; overlay; umount -l up", Lasting},
		"a tmpfs where the upper layer was":  {"disk image up; overlay; umount -l up; mount -t tmpfs x up; mkdir up/data", Lasting},
		"a disk where the upper layer was":   {"mount -t tmpfs x up; overlay; umount -l up; mkdir up/data", InMemory},
		"a deleted image in memory":          {"mount -t tmpfs x up; disk up/image m; rm up/image", InMemory},
		"an image under its second name":     {"disk first m; ln first image; rm first", Lasting},
		"a hidden overlay that is read-only": {"mount -t tmpfs x up; overlay; umount -l up; mount -o remount,bind,ro m", Unknown},
	} {
		t.Run(name, func(t *testing.T) {
			v := staged(t, c.script)
			if v.Lifetime != c.want || v.CheckData() != nil || v.Unmappable || (v.Volatility() != "") != (c.want == InMemory) {
				t.Errorf("%+v", v)
			}
		})
	}
}

// UBIFS and ZFS cannot tell where a file lies, so below an overlay only the page shows that they last.
func TestAFlushedPageIsClean(t *testing.T) {
	top := t.TempDir()
	v := staged(t, "disk image up; ln -s \"$PWD/up\" "+top+"/disk; mount -t tmpfs x m")
	for dir, want := range map[string]bool{top + "/disk": true, strings.TrimSuffix(v.Dir, "/not/yet"): false} {
		file, err := os.CreateTemp(dir, "")
		if err != nil {
			t.Fatal(err)
		}
		if got := writesBack(file); got != want {
			t.Errorf("%s: %v", dir, got)
		}
		_ = file.Close()
	}
}

func TestExFATIsRefused(t *testing.T) {
	testenv.Root(t)
	testenv.Command(t, "mount.exfat-fuse", "exfat-fuse")
	testenv.Command(t, "mkfs.exfat", "exfatprogs")
	v := staged(t, `truncate -s 16M image; mkfs.exfat image; loop=$(losetup -f --show image); mount.exfat-fuse $loop m; losetup -d $loop`)
	err := v.CheckData()
	if !slices.Equal(v.Loses, []string{Names, Identity, Modes}) || !v.Renumbers || v.Lifetime != Lasting || err == nil || !strings.Contains(err.Error(), "exFAT") {
		t.Errorf("%+v: %v", v, err)
	}
}

func TestOnlyNetworkSharesAreRefusedByName(t *testing.T) {
	for kind, refused := range map[string]bool{"nfs4": true, "fuse.rclone": true, "fuse.mergerfs": false, "ext4": false} {
		if err := (Verdict{Mount: mounts.Mount{Type: kind}}).CheckData(); (err != nil) != refused {
			t.Errorf("%s: %v", kind, err)
		}
	}
}

func TestRAMDisks(t *testing.T) {
	sys := t.TempDir()
	cmd := exec.Command("sh", "-ec", `mkdir -p dev/block class/block d/zram0 d/sda/sda1 d/dm-0/slaves d/dm-1/slaves; touch d/sda/sda1/partition
		ln -s ../../d/zram0 dev/block/253:0; ln -s ../../d/sda/sda1 dev/block/8:1; ln -s ../../d/zram0 class/block/
		ln -s ../../d/dm-0 dev/block/254:0; ln -s ../../zram0 d/dm-0/slaves/; ln -s ../../d/dm-1 dev/block/254:1; ln -s ../../sda/sda1 d/dm-1/slaves/`)
	cmd.Dir = sys
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for m, want := range map[mounts.Mount]bool{
		{Device: "253:0", Source: "/dev/root"}: true, {Device: "254:0", Source: "/dev/mapper/a"}: true, {Device: "0:40", Source: "/dev/zram0"}: true,
		{Device: "8:1", Source: "/dev/sda1"}: false, {Device: "254:1", Source: "/dev/mapper/b"}: false, {}: false,
	} {
		if onRAMDisk(sys, m, MaxLayers) != want {
			t.Errorf("%+v", m)
		}
	}
}

func TestANewOverlayIsAnotherInstance(t *testing.T) {
	const script = "mount -t tmpfs x up; overlay; umount -l up"
	first := staged(t, script)
	if again := Judge(first.Dir); again.Instance != first.Instance || staged(t, script).Instance == first.Instance {
		t.Errorf("%+v, then %+v", first, again)
	}
}

// Some FUSE file systems have unnamed files, but can change the mode only of a named one.
func TestFUSEIsTriedWithANamedFile(t *testing.T) {
	testenv.FUSE(t)
	dir := t.TempDir()
	share, err := powercut.MountPassthrough(dir, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer share.Unmount()
	v := Judge(dir)
	if len(v.Loses) > 0 {
		t.Errorf("it loses %q", v.Loses)
	}
	// This share has no unnamed files, so a folder that has them stands in for it.
	if file, err := v.openUnnamed(t.TempDir()); err == nil {
		file.Close()
		t.Errorf("it tries an unnamed file on %s", v.Mount.Type)
	}
}
