package install

import (
	"errors"
	"maps"
	"os"
	"testing"

	"github.com/edgeraft/edgeraft/internal/service"
)

func TestOnlyTheHolderDropsALinkThatIsGone(t *testing.T) {
	top := t.TempDir()
	if err := os.Symlink(top, top+"/link"); err != nil {
		t.Fatal(err)
	}
	defined := service.Spec{Data: []string{top}, DataLinks: map[string]string{top + "/link": top, top + "/gone": top}}
	for holder, want := range map[string]map[string]string{"self": {top + "/link": top}, "": defined.DataLinks} {
		d := &draft{device: "self", defined: &defined}
		d.Spec = defined
		d.before.Device = holder
		if d.observeLinks(); !maps.Equal(d.Spec.DataLinks, want) || len(defined.DataLinks) != 2 {
			t.Errorf("holder %q: %v", holder, d.Spec.DataLinks)
		}
	}
}

func TestSystemdMakesTheLinksOfDynamicUsers(t *testing.T) {
	var spec service.Spec
	addLink(&spec, "/var/lib/app", "/var/lib/private/app")
	addLink(&spec, "/srv/app", "/mnt/ssd/app")
	if len(spec.DataLinks) != 1 || spec.DataLinks["/srv/app"] != "/mnt/ssd/app" {
		t.Error(spec.DataLinks)
	}
}

func TestALinkIntoAFolderIsNoSecondFolder(t *testing.T) {
	top := t.TempDir()
	link := t.TempDir() + "/link"
	if err := errors.Join(os.Mkdir(top+"/part", 0o700), os.Symlink(top+"/part", link)); err != nil {
		t.Fatal(err)
	}
	spec := service.Spec{Data: []string{top}}
	if addData(&spec, link); len(spec.Data) != 1 || spec.DataLinks[link] != top+"/part" {
		t.Errorf("%+v", spec)
	}
}
