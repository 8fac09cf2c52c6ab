package grants

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"reflect"
	"testing"

	"github.com/edgeraft/edgeraft/app/access"
)

const golden = `format = 1
group = "4711"
read = ["house/", "a \"b\""]
write = ["house/pump"]
lock = ["pump"]
object = ["bank"]
queue = ["water"]
enqueue = ["mail"]
propose = true
`

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func storeWith(t *testing.T, all ...access.Grant) Store {
	dir := t.TempDir()
	s, err := For(dir+"/edgeraft.toml", dir+"/s")
	must(t, err)
	for _, grant := range all {
		_, err := s.Update(grant.Name, func(g *access.Grant) { *g = grant })
		must(t, err)
	}
	return s
}

func TestFormat(t *testing.T) {
	want := access.Grant{
		Name: "pump", Group: "4711", Read: []string{"house/", `a "b"`}, Write: []string{"house/pump"}, Locks: []string{"pump"},
		Objects: []string{"bank"}, Queues: []string{"water"}, Enqueue: []string{"mail"}, Propose: true,
	}
	s := storeWith(t, want)
	text, err := os.ReadFile(s.File("pump"))
	must(t, err)
	got, err := s.Load("pump")
	must(t, err)
	if string(text) != golden || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v from:\n%s", got, text)
	}
	for _, broken := range []string{"format = 2", "deny = []", `read = "a"`, `read = [""]`, "["} {
		if _, err := decode("pump", []byte(broken)); err == nil {
			t.Errorf("%q is accepted", broken)
		}
	}
}

func TestLimit(t *testing.T) {
	var all []access.Grant
	for i := range access.MaxGrants {
		all = append(all, access.Grant{Name: fmt.Sprint(i)})
	}
	s := storeWith(t, append(all, all[0])...)
	if _, err := s.Update("more", func(*access.Grant) {}); !errors.Is(err, ErrTooMany) {
		t.Errorf("got %v", err)
	}
}

func TestPrepareRefusesWhatOthersCanChange(t *testing.T) {
	grant := access.Grant{Name: "pump"}
	s := storeWith(t, grant)
	for _, path := range []string{s.Dir, s.File("pump"), s.Sockets} {
		must(t, s.Prepare(grant))
		must(t, os.Chmod(path, 0o757))
		if s.Prepare(grant) == nil {
			t.Errorf("everybody may write to %s", path)
		}
		must(t, os.Chmod(path, 0o755))
	}
}

func TestInterruptedRemovalCanBeRepeated(t *testing.T) {
	grant := access.Grant{Name: "pump"}
	s := storeWith(t, grant)
	must(t, s.Prepare(grant))
	if err := s.Remove("pump", func() error { return fs.ErrClosed }); !errors.Is(err, fs.ErrClosed) {
		t.Errorf("got %v", err)
	}
	must(t, s.Remove("pump", func() error { return nil }))
	for _, name := range []string{"pump", "..", ""} {
		if s.Remove(name, func() error { return nil }) == nil {
			t.Errorf("%q was removed", name)
		}
	}
}

func TestEncodeKeepsComments(t *testing.T) {
	const edited = "\ufeff# for the pump\r\nread = ['house/'] # all rooms\r\n  # ask Ann\r\n"
	grant := access.Grant{Name: "pump", Read: []string{"house/"}}
	if got, err := encode(grant, []byte(edited)); err != nil || string(got) != edited {
		t.Errorf("the same rights give %q, %v", got, err)
	}
	grant.Propose = true
	const want = "# for the pump\n# ask Ann\nformat = 1\nread = [\"house/\"]\npropose = true\n"
	if got, err := encode(grant, []byte(edited)); err != nil || string(got) != want {
		t.Errorf("other rights give %q, %v", got, err)
	}
}
