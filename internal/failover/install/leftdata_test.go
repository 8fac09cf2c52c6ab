package install

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/failover/places"
)

func TestDataThatStaysBehindIsRefused(t *testing.T) {
	filled := places.Content{Files: 1, Changed: time.Unix(1, 0)}
	folder := places.Place{Path: "/none/db", Kind: places.Folder, Clues: places.Named, Content: filled}
	file := places.Place{Path: "/none/my notes.db", Target: "/notes.db", Kind: places.File, Clues: places.Mounted, Content: filled}
	settings := places.Place{Path: "/none/app.conf", Target: "/app.conf", Kind: places.File, Clues: places.Mounted, Content: filled}
	anonymous := places.Place{Target: "/data", Clues: places.Mounted, Anonymous: true}
	empty := places.Place{Path: "/none/empty", Kind: places.Folder, Clues: places.Named}
	const command = ": sudo edgeraft service add app "
	for name, c := range map[string]struct {
		found  []places.Place
		change func(*draft)
		want   string
	}{
		"a folder":                  {[]places.Place{folder}, nil, command + "--data auto\n"},
		"a single file":             {[]places.Place{file}, nil, command + "--accept '/none/my notes.db'\n"},
		"an empty anonymous volume": {[]places.Place{folder, anonymous}, nil, command + "--data auto --accept /data\n"},
		"no data":                   {[]places.Place{settings}, nil, "<nil>"},
		"no file yet":               {[]places.Place{empty}, nil, command + "--data /none/empty\n"},
		"copied":                    {[]places.Place{folder}, func(d *draft) { d.Spec.Data = []string{"/none"} }, "<nil>"},
		"accepted":                  {[]places.Place{folder, anonymous}, func(d *draft) { d.Spec.Meant = []string{"/none", "/data"} }, "<nil>"},
		"the stored definition":     {[]places.Place{folder}, func(d *draft) { d.defined = &d.Spec }, "<nil>"},
	} {
		d := new(draft)
		d.observed = []places.Part{{Name: "app", Places: c.found}}
		if c.change != nil {
			c.change(d)
		}
		if got := fmt.Sprint(d.refuseLeftData([]string{"service", "add", "app"})); !strings.Contains(got, c.want) {
			t.Errorf("%s: want %q in:\n%s", name, c.want, got)
		}
	}
}
