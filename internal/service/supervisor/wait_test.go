package supervisor

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
)

func TestWaitGoesOnOnlyForChangedFolders(t *testing.T) {
	root := t.TempDir()
	dir := filepath.Join(root, "data")
	link := filepath.Join(root, "link")
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(os.MkdirAll(dir+"/deep", 0o700))
	must(os.WriteFile(dir+"/deep/db", nil, 0o600))
	must(os.Symlink(dir, link))
	w := &workload{waitMark: waitMark(filepath.Join(root, "waits"))}
	w.accepted.Spec.Data = []string{link}
	expect := func(what string, want bool) {
		t.Helper()
		if got := w.goesOnWaiting(t.Context()); got != want {
			t.Errorf("%s: %v", what, got)
		}
	}
	expect("no stop", false)
	w.waitMark.set(true)
	expect("a backup", false)

	began, _ := w.waitMark.since()
	for now := began; !now.After(began); { // until the clock of the file system has ticked
		must(os.WriteFile(root+"/clock", []byte("tick"), 0o600))
		now, _ = waitMark(root + "/clock").since()
	}
	must(os.Chtimes(dir+"/deep/db", time.Unix(1, 0), time.Unix(1, 0)))
	w.waitMark.set(true)
	expect("a restored file with its old date", true)
	must(os.RemoveAll(dir))
	expect("a missing folder", true)
	w.waitMark.set(false)
	expect("after a start", false)
}

func TestOrdersThatEndAWait(t *testing.T) {
	for what, c := range map[string]struct {
		order api.ServiceOrder
		ends  bool
	}{
		"this device holds it": {order: api.ServiceOrder{Holder: "here", Spec: &service.Spec{}}},
		"no device holds it":   {order: api.ServiceOrder{Spec: &service.Spec{}}},
		"a failover":           {order: api.ServiceOrder{Holder: "there", Spec: &service.Spec{}}, ends: true},
		"a stop":               {order: api.ServiceOrder{Holder: "here", Spec: &service.Spec{Stopped: true}}, ends: true},
	} {
		c.order.Device = "here"
		if got := endsWait(c.order); got != c.ends {
			t.Errorf("%s: %v", what, got)
		}
	}
}
