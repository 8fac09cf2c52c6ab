package guest

import (
	"embed"
	"fmt"
	"hash/crc32"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// system is a Debian release with one of its kernels.
type system struct {
	suite, arch string
	flavour     string // of the package linux-image
	edgeraft    string // the architecture of edgeraft's package
	pageSize    int
}

var systems = map[string]system{
	"bookworm":       {"bookworm", "armhf", "armmp", "armhf", 4096},
	"bullseye":       {"bullseye", "armhf", "armmp", "armhf", 4096},
	"bookworm-mixed": {"bookworm", "arm64", "arm64", "armhf", 4096},
	"trixie-16k":     {"trixie", "arm64", "arm64-16k", "arm64", 16384},
}

// packages are unpacked with their dependencies. usr-is-merged keeps out usrmerge, and Debian 11 lacks it.
var packages = []string{
	"?essential", "?exact-name(usr-is-merged)", "mawk", "systemd-sysv", "dbus", "kmod", "mount", "iproute2", "procps", "netbase", "mosquitto", "sqlite3",
}

//go:embed image
var recipe embed.FS

// imageName changes with each input of the image, except for Debian's updates.
func (s system) imageName(t testing.TB) string {
	t.Helper()
	files, err := recipe.ReadDir("image")
	must(t, err)
	inputs := fmt.Append(nil, packages)
	for _, file := range files {
		text, err := recipe.ReadFile("image/" + file.Name())
		must(t, err)
		inputs = append(inputs, text...)
	}
	return fmt.Sprintf("guest-%s-%s-%08x", s.suite, s.flavour, crc32.ChecksumIEEE(inputs))
}

// image returns a cached folder with vmlinuz, initrd and card.img.
func (s system) image(t testing.TB) string {
	t.Helper()
	lab.NeedNetwork(t)
	for command, pkg := range map[string]string{"mmdebstrap": "mmdebstrap", "depmod": "kmod", "cpio": "cpio", "xz": "xz-utils", "mkfs.ext4": "e2fsprogs"} {
		lab.NeedCommand(t, command, pkg)
	}
	return lab.Cached(t, s.imageName(t), func(dir string) {
		must(t, os.Mkdir(dir, 0o755))
		tree := filepath.Join(dir, "tree")
		args := []string{
			"--mode=root", "--variant=extract", "--architectures=" + s.arch,
			`--setup-hook=cd "$1" && mkdir -p usr/bin usr/sbin usr/lib && ln -s usr/bin usr/sbin usr/lib .`,
			`--extract-hook=image/make.sh "$1" ` + s.flavour,
		}
		for _, name := range packages {
			args = append(args, "--include="+name)
		}
		args = append(args, s.suite, tree)
		execute(t, exec.Command("mmdebstrap", append(args, lab.Mirror()...)...))
		// The features are those of an image of Raspberry Pi OS.
		execute(t, exec.Command("mkfs.ext4", "-q", "-O", "^huge_file,^64bit", "-d", tree, filepath.Join(dir, "card.img"), "16G"))
		must(t, os.RemoveAll(tree))
	})
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func execute(t testing.TB, cmd *exec.Cmd) {
	t.Helper()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
}
