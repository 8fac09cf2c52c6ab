package failover

import (
	"archive/tar"
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// archivist types shell commands on the holder of "notes". $DATA is its folder.
type archivist struct {
	t   *testing.T
	dir string
	env []string
}

func archivistOn(t *testing.T, a *harness.Agent, data string) archivist {
	dir := t.TempDir()
	harness.WriteProgram(t, dir+"/edgeraft", "#!/bin/sh\nexec "+strings.Join(harness.Program, " ")+` "$@"`)
	return archivist{t, dir, append([]string{"PATH=" + dir + ":" + os.Getenv("PATH") + ":/usr/sbin", "DATA=" + data}, a.Env...)}
}

// newArchivist starts "notes" without a standby, on the files that a script makes. Its disk has 256 MiB.
func newArchivist(t *testing.T, script string) archivist {
	c := harness.NewFolders(t, 1)
	a := c.Agents[0]
	data := lab.NewCard(t, t.TempDir(), 256).Dir + "/data"
	user := archivistOn(t, a, data)
	user.types("mkdir $DATA; cd $DATA; " + script)
	a.Run("lock", "--restart", "--data", data, "notes", "--", "sleep", "1000")
	awaitHolder(c, "notes", 0, a)
	return user
}

// types runs a script that must succeed, and print all of these texts. In it, `fails` expects a failure.
func (a archivist) types(script string, texts ...string) {
	a.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute*harness.Slowness)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-eo", "pipefail", "-c", `umask 022; fails() { ! "$@"; }; `+script)
	cmd.Dir = a.dir
	cmd.Env = a.env
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	if err != nil {
		a.t.Fatalf("%s: %v: %s", script, err, out)
	}
	for _, text := range texts {
		if err := harness.Lacking(string(out), text); err != nil {
			a.t.Errorf("%s: %v", script, err)
		}
	}
}

// unpacksToData compares the result of GNU tar with the folder.
func (a archivist) unpacksToData(archive string) {
	a.t.Helper()
	a.types("rm -rf x; mkdir x; tar -C x -xf " + archive + "; diff -r --no-dereference -x .edgeraft x$DATA $DATA")
}

func (a archivist) mount(command, dir string) {
	a.t.Helper()
	a.types("mkdir -p " + dir + "; " + command + " " + dir)
	a.t.Cleanup(func() { a.types("umount -l " + dir) })
}

func TestExportToExFAT(t *testing.T) {
	t.Parallel()
	lab.NeedCommand(t, "mount.exfat-fuse", "exfat-fuse")
	user := newArchivist(t, "head -c 20M /dev/urandom >video; echo a >12:00; echo b >Video; ln -s video link")
	t.Cleanup(func() { user.types("losetup -nO NAME -j image | xargs -r losetup -d") })
	user.mount("truncate -s 32M image; mkfs.exfat image; mount.exfat-fuse -o uid=1000,umask=000 $(losetup -f --show image)", "stick")
	user.mount("mount -t tmpfs -o size=1M none", "small")
	for _, spool := range []string{"", "small"} {
		user.types("rm -f stick/*; TMPDIR=" + spool + " edgeraft data export notes stick/a.tar")
		user.unpacksToData("stick/a.tar")
	}
	user.types(`fails edgeraft data export notes stick/a.tar; echo "[$(ls -A stick | grep -v fuse_hidden)]"`, "no space left", "[a.tar]")
	user.types("rm $DATA/Video; edgeraft data import --yes notes stick/a.tar")
	user.unpacksToData("stick/a.tar")
	user.types(`rm $DATA/video; tar -czf foreign -C $DATA .; cp foreign stick/b.tgz
		for night in 1 2; do edgeraft data export notes stick/b.tgz; done
		cmp foreign stick/b.tgz.kept-*; echo "[$(ls stick | grep -c kept)$(tar -tf stick/b.tgz 2>&1 >/dev/null)]"`, "so it is kept as", "[1]")
	user.types(`edgeraft data import --yes notes stick/b.tgz; edgeraft data export notes stick/b.tgz; echo "[$(ls stick | grep -c kept)]"`, "[2]")
}

func TestExportTargets(t *testing.T) {
	t.Parallel()
	user := newArchivist(t, "echo a >db")
	for _, script := range []string{
		"edgeraft data export notes - | cat >t; fails grep 'The data' t",
		"edgeraft data export notes /dev/stdout >t; fails grep 'The data' t",
		"mkfifo fifo; cat fifo >t & edgeraft data export notes fifo; wait",
		"touch t; ln -s t link; edgeraft data export notes link; test -L link",
		"edgeraft data export notes t.tar.gz; zcat t.tar.gz >t",
	} {
		user.types("rm -f t; "+script, "The data of notes is in")
		user.unpacksToData("t")
	}
	user.types("script -qec 'edgeraft data export notes t' /dev/null", " written")
	user.types("fails script -qec 'edgeraft data export notes -' /dev/null", "to a terminal")
	user.types("chown -h 4711 link; fails edgeraft data export notes link", "another user")
	user.types("chown 4711 fifo; cat fifo & fails edgeraft data export notes fifo; wait", "another user")
	for _, target := range []string{"$DATA/db", "$DATA/db --id 1", "- >$DATA/t"} {
		user.types("fails edgeraft data export notes "+target, "a part of the data")
	}
}

// The reader holds up the export within the video, while the files before and after that change together.
func TestExportWithoutRoomIsOneVersion(t *testing.T) {
	t.Parallel()
	user := newArchivist(t, "head -c 20M /dev/urandom >video; seq 9000 >a; seq 8000 >z; touch -d 2020-01-01 *")
	user.mount("mount -t tmpfs -o size=4M none", "small")
	user.types(`TMPDIR=small edgeraft data export notes - | { head -c 1M; echo new >>$DATA/a; echo new >$DATA/z; cat; } >t`)
	user.unpacksToData("t")
	user.types("rm $DATA/a; edgeraft data import --yes notes t")
	user.unpacksToData("t")
}

func TestExportFailsWithoutSnapshots(t *testing.T) {
	t.Parallel()
	user := newArchivist(t, "head -c 8M /dev/urandom >db") // more than the holder caches
	user.types("edgeraft data export notes first; mv $DATA $DATA.old; mkdir $DATA; mv $DATA.old/db .")
	user.types("fails edgeraft data export notes t; test ! -e t", "cannot take a snapshot")
	user.types("mv db $DATA.old; fails edgeraft data export --timeout 3s notes t") // the stale version is readable again
}

func TestImportLeavesTheProgramAbleToWrite(t *testing.T) {
	t.Parallel()
	user := newArchivist(t, `echo old >db; printf '\0\5\26\7' >._db; chown 4711:4711 . db; chmod 750 .`)
	const show = "; cd $DATA; echo $(stat -c %u,%a . db) $(cat db)"
	user.types("edgeraft data export notes export.tgz; mkdir data; echo new >data/db")
	user.types("tar -cz --owner laptop:501 data | edgeraft data import --yes --folder data notes -"+show, "contain: db", "lose: ._db", "owner 4711:4711 gets 1", "4711,750 4711,644 new")
	user.types("echo notes | script -qec 'tar -cC data . | edgeraft data import --keep-owners notes -' /dev/null"+show, `Type "notes"`, "0,755 0,644 new")
	user.types("edgeraft data import --yes notes - <export.tgz; test -O $DATA/._db"+show, "4711,750 4711,644 old")

	user.types("fails setsid -w edgeraft data import notes - <export.tgz", "--yes")
	user.types("mkdir parent; cp -r data parent; tar -C parent -cf t .; fails edgeraft data import notes t", "`--folder data`")
	user.types("head -c 100M /dev/urandom >data/db; tar -C data -cf t .; fails edgeraft data import notes t", "make room")
}

func TestImportBeyondTheMemoryIsRefused(t *testing.T) {
	t.Parallel()
	memory := lab.NewMemory(t)
	memory.Limit(96)
	c := harness.NewFolders(t, 1)
	a := c.Agents[0]
	c.Net.Start(a.Number, lab.Command{Name: "the notes", Env: a.Env, Memory: memory, Args: a.CommandLine("lock", "--data", c.Dirs[a], "notes", "--", "sleep", "1000")})
	awaitHolder(c, "notes", 0, a)
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	for i := range 100_000 {
		if err := w.WriteHeader(&tar.Header{Name: fmt.Sprint(i)}); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	out, err := a.CLI(archive.String(), "data", "import", "--yes", "notes", "-")
	if out != "" || !strings.Contains(fmt.Sprint(err), "of memory is too little") {
		t.Errorf("%s%v", out, err)
	}
}
