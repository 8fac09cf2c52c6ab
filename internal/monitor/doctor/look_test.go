package doctor

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// tree makes a directory that stands for the root, with files of these texts; one
// that begins with "-> " is a link.
func tree(t *testing.T, files map[string]string) host {
	t.Helper()
	root := t.TempDir()
	for name, text := range files {
		path := filepath.Join(root, name)
		err := os.MkdirAll(filepath.Dir(path), 0o755)
		if to, link := strings.CutPrefix(text, "-> "); link {
			err = errors.Join(err, os.Symlink(to, path))
		} else {
			err = errors.Join(err, os.WriteFile(path, []byte(text), 0o644))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return host(root)
}

const mountinfo = `22 1 179:2 / / rw,noatime shared:1 - ext4 /dev/mmcblk0p2 rw,commit=60
30 22 0:25 / /var/lib/docker/overlay rw - overlay overlay rw,lowerdir=/l,upperdir=/run/up,workdir=/w
31 22 0:26 / /run rw,nosuid shared:2 - tmpfs tmpfs rw,size=100k
32 22 8:1 / /mnt/my\040disk rw - ext4 /dev/sda1 rw,nobarrier
33 22 8:2 / /mnt/my\040disk rw - xfs /dev/sda2 rw
34 22 0:27 / /run/up-there rw - ext4 x rw
torn line
`

func TestMountOf(t *testing.T) {
	for path, want := range map[string]string{
		"/var/lib/edgeraft": "ext4", "/": "ext4", "/run": "tmpfs", "/run/x/y": "tmpfs", "/runner": "ext4",
		"/mnt/my disk/data": "xfs", "/var/lib/docker/overlay/x": "overlay", "/run/up": "tmpfs",
	} {
		m, ok := mountOf(mountinfo, path)
		if !ok || m.kind != want {
			t.Errorf("%s: %+v, %v; want %s", path, m, ok, want)
		}
	}
	if m, _ := mountOf("1 2 8:1 / /mnt rw - xfs x rw\n1 2 8:2 / / rw - ext4 x rw\n", "/mnt/x"); m.kind != "xfs" {
		t.Errorf("in another order: %+v", m)
	}
	m, _ := mountOf(mountinfo, "/var/lib/docker/overlay")
	if up, ok := m.option("upperdir"); !ok || up != "/run/up" {
		t.Errorf("%+v", m)
	}
	if _, ok := mountOf("", "/"); ok {
		t.Error("a mount of nothing")
	}
}

// The facts about the disk below a real directory come from made-up files of the kernel.
func TestStorage(t *testing.T) {
	dir := t.TempDir()
	real, err := filepath.EvalSymlinks(dir)
	if err != nil {
		t.Fatal(err)
	}
	info := func(kind, options string) string {
		return "22 1 179:2 / / rw - xfs x rw\n23 22 179:2 / " + real + " rw - " + kind + " /dev/mmcblk0p2 " + options + "\n"
	}
	data := filepath.Join(dir, "not/yet")
	h := tree(t, map[string]string{
		"proc/self/mountinfo":             info("ext4", "rw"),
		"sys/dev/block/179:2":             "-> ../../devices/mmcblk0/mmcblk0p2",
		"proc/fs/ext4/mmcblk0p2/options":  "rw\nbarrier\ndata=writeback\n",
		"proc/fs/ext4/mmcblk0p2/fc_info":  "fc stats:\n0 commits\n1 ineligible\n0 numblks\n",
		"sys/devices/mmcblk0/mmcblk0p2/x": "",
	})
	got := h.storage(data)
	if len(got) != 3 || got[0].Level != OK || !strings.Contains(got[1].Text, "writeback") || !strings.Contains(got[2].Text, "fast_commit") {
		t.Errorf("%+v", got)
	}
	upper := t.TempDir()
	for kind, want := range map[string]Level{"tmpfs": Error, "ext4": OK} {
		h := tree(t, map[string]string{"proc/self/mountinfo": info("overlay", "rw,upperdir="+upper) + "24 22 0:9 / " + upper + " rw - " + kind + " x rw\n"})
		if err := os.MkdirAll(h.path(upper), 0o755); err != nil {
			t.Fatal(err)
		}
		if f := h.storage(data)[0]; f.Level != want {
			t.Errorf("an overlay over %s: %+v", kind, f)
		}
	}
}

// The counters of the kernel tell of fast_commit.
func TestFastCommit(t *testing.T) {
	for counters, want := range map[string]bool{
		"fc stats:\n2 commits\n0 ineligible\n":            true,
		"fc stats:\n0 commits\n0 ineligible\n3 numblks\n": false,
	} {
		if got := tree(t, map[string]string{"proc/fs/ext4/sda1/fc_info": counters}).fastCommit("sda1"); got != want {
			t.Errorf("%q: %v", counters, got)
		}
	}
	if tree(t, nil).fastCommit("sda1") {
		t.Error("an old kernel has no fast_commit")
	}
}

func TestFiles(t *testing.T) {
	dir := t.TempDir()
	key := filepath.Join(dir, "key")
	if err := errors.Join(os.WriteFile(key, nil, 0o600), os.Chmod(dir, 0o700)); err != nil {
		t.Fatal(err)
	}
	if got := files(Subject{KeyFile: key, DataDir: dir}); len(got) != 2 || Worst(got) != OK || !strings.Contains(got[0].Text, "belongs to "+userName(os.Getuid())) {
		t.Errorf("%+v", got)
	}
}
