package compose

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover"
	"github.com/edgeraft/edgeraft/internal/service"
)

func TestVolumesOfAPart(t *testing.T) {
	p, err := New(service.Spec{}, []byte(`{"volumes":{"db":{"name":"shop_db"},
		"stick":{"name":"shop_stick","driver_opts":{"type":"none","o":"bind","device":"/mnt/$$tick"}},
		"nas":{"name":"shop_nas","driver_opts":{"type":"nfs","o":"addr=nas","device":":/share"}}},
		"services":{"web":{"volumes":[{"type":"volume","source":"db","target":"/db"},{"type":"volume","source":"stick","target":"/stick"},
		{"type":"volume","source":"nas","target":"/nas"},{"type":"bind","source":"/srv/b$$$$/","target":"/b$$","read_only":true},
		{"type":"volume","target":"/unnamed"},{"type":"tmpfs","target":"/tmp"}]}}}`))
	if err != nil {
		t.Fatal(err)
	}
	var web container
	if err := json.Unmarshal([]byte(`{"Mounts":[{"Type":"volume","Source":"/d/volumes/shop_nas/_data","Destination":"/nas","RW":true},
		{"Type":"volume","Source":"/d/volumes/1e/_data","Destination":"/unnamed","RW":true},
		{"Type":"volume","Source":"/d/volumes/3f/_data","Destination":"/of-image","RW":true}]}`), &web); err != nil {
		t.Fatal(err)
	}
	want := []failover.Volume{
		{Source: "/d/volumes/shop_db/_data", Target: "/db"},
		{Source: "/mnt/$tick", Target: "/stick"},
		{Target: "/nas"},
		{Source: "/srv/b$$", Target: "/b$", ReadOnly: true},
		{Source: "/d/volumes/1e/_data", Target: "/unnamed", Anonymous: true},
		{Source: "/d/volumes/3f/_data", Target: "/of-image", Anonymous: true},
	}
	if got := withAnonymous(p.declaredVolumes("web", "/d"), web); !slices.Equal(got, want) {
		t.Error(got)
	}
}
