package archive

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/data/tree"
	"github.com/edgeraft/edgeraft/internal/sys/fspath"
)

var folders = [][]string{{"/srv/app"}}

// pack makes an archive. A regular file has its name as its content.
func pack(t testing.TB, headers ...tar.Header) []byte {
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	for _, h := range headers {
		var content []byte
		if h.Typeflag == 0 {
			content = []byte(h.Name)
		}
		h.Size = int64(len(content))
		h.Mode = 0o6755
		err := w.WriteHeader(&h)
		if err == nil {
			_, err = w.Write(content)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func open(archive []byte, target Target) (*Reader, error) {
	return Open(io.NewSectionReader(bytes.NewReader(archive), 0, int64(len(archive))), target)
}

func unpack(archive []byte, places [][]string) (ops []tree.Op, err error) {
	r, err := open(archive, Target{Places: places, Owners: tree.ByNumber})
	if err != nil {
		return nil, err
	}
	err = r.Each(func(op tree.Op) error {
		op.Data = bytes.Clone(op.Data)
		ops = append(ops, op)
		return nil
	})
	return ops, err
}

func listing(ops []tree.Op) string {
	var words []string
	for _, op := range ops {
		if op.Verb == tree.Put {
			words = append(words, fmt.Sprintf("%s:%o", op.Path, op.Meta.Mode))
		} else {
			words = append(words, string(op.Data))
		}
	}
	return strings.Join(words, " ")
}

func dir(name string) tar.Header { return tar.Header{Name: name, Typeflag: tar.TypeDir} }

func link(kind byte, name, target string) tar.Header {
	return tar.Header{Name: name, Typeflag: kind, Linkname: target}
}

func cases(t testing.TB) map[string]struct {
	archive []byte
	want    string // the listing, or a part of the error
} {
	file := tar.Header{Name: "srv/app/a"}
	whole := pack(t, file, tar.Header{Name: "srv/app/b"})
	return map[string]struct {
		archive []byte
		want    string
	}{
		"from the root":   {pack(t, dir("./"), dir("./srv/"), dir("./srv/app/"), file), "0:2755 0/a:755 srv/app/a"},
		"from the folder": {pack(t, dir("./"), tar.Header{Name: "./a"}), "0:2755 0/a:755 ./a"},
		"hard link":       {pack(t, file, link(tar.TypeLink, "srv/app/b", file.Name), tar.Header{Name: "/srv/app/c"}), "0/b:755 srv/app/a 0/c:755 /srv/app/c"},
		"outside":         {pack(t, file, tar.Header{Name: "etc/passwd"}), "--folder srv/app`"},
		"beside":          {pack(t, tar.Header{Name: "srv/app2/a"}), "--folder srv/app2`"},
		"climbs":          {pack(t, tar.Header{Name: "srv/app/../../etc/passwd"}), "outside"},
		"climbs from dot": {pack(t, dir("./"), tar.Header{Name: "../a"}), "outside"},
		"absolute in dot": {pack(t, dir("./"), tar.Header{Name: "./a"}, tar.Header{Name: "/etc/passwd"}), "outside"},
		"through a link":  {pack(t, link(tar.TypeSymlink, "srv/app/out", "/etc"), tar.Header{Name: "srv/app/out/passwd"}), "below a link"},
		"link over a dir": {pack(t, tar.Header{Name: "srv/app/d/a"}, link(tar.TypeSymlink, "srv/app/d", "/etc")), "twice"},
		"folder as link":  {pack(t, link(tar.TypeSymlink, "srv/app", "/etc")), "in doubt"},
		"top as link":     {pack(t, link(tar.TypeSymlink, ".", "/etc")), "in place of a directory"},
		"no final slash":  {pack(t, dir("d"), tar.Header{Name: "d/a"}, tar.Header{Name: "b"}), "0/d:2755 0/d/a:755 d/a 0/b:755 b"},
		"from Python":     {pack(t, dir("/"), tar.Header{Name: "a"}), "0:2755 0/a:755 a"},
		"file named app":  {pack(t, tar.Header{Name: "app"}), "0/app:755 app"},
		"hard link out":   {pack(t, file, link(tar.TypeLink, "srv/app/b", "etc/shadow")), "outside"},
		"device":          {pack(t, file, tar.Header{Name: "srv/app/sda", Typeflag: tar.TypeBlock}), "not a file"},
		"no file":         {pack(t, dir("srv/app/")), "no file"},
		"cut in a file":   {whole[:515], "incomplete"},
		"cut at a header": {whole[:1024], "incomplete"},
		"two archives":    {slices.Concat(whole, whole), "several archives"},
		"empty tail":      {slices.Concat(whole[:515], make([]byte, 3<<20)), "damaged"},
		"label":           {pack(t, tar.Header{Name: "Monday", Typeflag: typeVolumeLabel}, file), "0/a:755 srv/app/a"},
		"compressed":      {[]byte("\x1f\x8b\x08"), "incomplete"},
	}
}

func TestImport(t *testing.T) {
	for name, c := range cases(t) {
		ops, err := unpack(c.archive, folders)
		if refused := !strings.HasPrefix(c.want, "0"); refused != (err != nil) || !strings.Contains(fmt.Sprint(listing(ops), err), c.want) {
			t.Errorf("%s: %q, %v; want %q", name, listing(ops), err, c.want)
		}
	}
}

// An archive that is accepted builds a tree within the folder.
func FuzzImport(f *testing.F) {
	for _, c := range cases(f) {
		f.Add(c.archive)
	}
	f.Fuzz(func(t *testing.T, archive []byte) {
		r, err := open(archive, Target{Places: folders, Owners: tree.ByName})
		const sparseLimit = 1 << 20
		if err != nil {
			return
		}
		for _, m := range r.All() {
			if m.Size > sparseLimit {
				return
			}
		}
		kinds := map[string]tree.Kind{}
		// An error is fine here: only this pass reads the content.
		_ = r.Each(func(op tree.Op) error {
			var b tree.Batch
			b.Add(op)
			if _, err := tree.Decode(b.Bytes); err != nil || !fspath.Within(op.Path, "0") || path.Clean(op.Path) != op.Path {
				t.Fatalf("%+v: %v", op, err)
			}
			kinds[op.Path] = op.Meta.Kind
			return nil
		})
		for p := range kinds {
			for !tree.IsRoot(p) {
				p = path.Dir(p)
				if kind, ok := kinds[p]; ok && kind != tree.Dir {
					t.Fatalf("an entry lies below %q", p)
				}
			}
		}
	})
}

// GNU tar unpacks an export, and its own archive of the result is imported as the same entry.
func TestACLsPassThroughGNUTar(t *testing.T) {
	attributes, err := tree.NewAttributes(map[string]string{
		tree.AccessACL: "user::rw-\nuser:54321:rw-\ngroup::---\nmask::rw-\nother::---\n", "user.a=b": "c",
	})
	if err != nil {
		t.Fatal(err)
	}
	owner := fmt.Sprintf("%d:%d", os.Getuid(), os.Getgid())
	meta := tree.Meta{Kind: tree.File, Mode: 0o660, Size: 2*tree.BlockSize + 1, ModTime: 1e18, Owner: owner, Attributes: attributes}
	var out bytes.Buffer
	w := NewWriter(&out, folders[0], time.Now(), Origin{})
	write := tree.Op{Verb: tree.Write, Path: "0/tax", Offset: tree.BlockSize, Data: []byte("secret")}
	if err := errors.Join(w.Add(tree.Op{Verb: tree.Put, Path: "0/tax", Meta: meta}), w.Add(write), w.Close()); err != nil {
		t.Fatal(err)
	}
	run := func(script string) []byte {
		cmd := exec.Command("sh", "-ec", script)
		cmd.Dir = t.TempDir()
		cmd.Stdin = bytes.NewReader(out.Bytes())
		text, err := cmd.Output()
		if err != nil {
			t.Fatalf("%s: %v", script, err)
		}
		return text
	}
	if mode := run("tar -xp 2>/dev/null; stat -c %a srv/app/tax"); string(mode) != "600\n" {
		t.Errorf("without --acls the file gets the mode %s", mode)
	}
	ops, err := unpack(run("tar -xp --acls --xattrs; tar -c --acls --xattrs -C srv/app ."), folders)
	if err != nil || len(ops) != 5 || ops[1].Meta != meta || !bytes.HasPrefix(ops[3].Data, write.Data) {
		t.Errorf("%.400s, %v", fmt.Sprintf("%+v", ops), err)
	}
}

func TestExportWithAnEmptyTailIsRefused(t *testing.T) {
	var out bytes.Buffer
	w := NewWriter(&out, folders[0], time.Now(), Origin{})
	folder := tree.Op{Verb: tree.Put, Path: "0", Meta: tree.Meta{Kind: tree.Dir}}
	file := tree.Op{Verb: tree.Put, Path: "0/db", Meta: tree.Meta{Kind: tree.File, Size: 50_000}}
	if err := errors.Join(w.Add(folder), w.Add(file), w.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := unpack(out.Bytes(), folders); err != nil || out.Len()%recordBytes != 0 {
		t.Fatal(out.Len(), err)
	}
	clear(out.Bytes()[20_000:])
	if _, err := unpack(out.Bytes(), folders); !strings.Contains(fmt.Sprint(err), "incomplete") {
		t.Errorf("the import says: %v", err)
	}
}

func TestExportOfAnotherMachine(t *testing.T) {
	var out bytes.Buffer
	w := NewWriter(&out, []string{"/home/pi/config"}, time.Now(), Origin{})
	folder := tree.Op{Verb: tree.Put, Path: "0", Meta: tree.Meta{Kind: tree.Dir}}
	file := tree.Op{Verb: tree.Put, Path: "0/db", Meta: tree.Meta{Kind: tree.File}}
	if err := errors.Join(w.Add(folder), w.Add(file), w.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := unpack(out.Bytes(), folders); !errors.Is(err, ErrLayout) {
		t.Errorf("without --folder: %v", err)
	}
	r, err := open(out.Bytes(), Target{Places: folders, Folders: []string{"/home/pi/config/"}})
	if err != nil {
		t.Fatal(err)
	}
	if !r.Exported || !r.Has("0/db") {
		t.Errorf("%+v", r)
	}
}

func TestLayoutOfSeveralFolders(t *testing.T) {
	for _, c := range []struct{ files, folders, want string }{
		{"etc/conf/a srv/db/b", "", "[0/a 1/b]"},
		{"conf/a db/b", "", "[0/a 1/b]"},
		{"db/b", "", "[1/b]"},
		{"x/a y/b", "", "in doubt"},
		{"x/a y/b", "y x", "[0/b 1/a]"},
		{"x/a y/b", "x", "once for each"},
		{"x/a y/b", ". x", "overlaps"},
		{"x/a y/b", "x y/b", "no directory"},
	} {
		var headers []tar.Header
		for name := range strings.FieldsSeq(c.files) {
			headers = append(headers, tar.Header{Name: name})
		}
		r, err := open(pack(t, headers...), Target{Places: [][]string{{"/etc/conf", "/srv/db"}}, Folders: strings.Fields(c.folders)})
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(r.Top())
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
