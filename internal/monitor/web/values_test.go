package web

import (
	"fmt"
	"strings"
	"testing"
)

func TestSearchFindsAnyPartInAnyCase(t *testing.T) {
	source, _ := newTestServer(t)
	for i := range 2000 {
		source.put(t, fmt.Sprintf("house/sensor/%04d", i), "dry")
	}
	source.put(t, "house/zone/garden/Valve", strings.Repeat("x", 400)+" Leaking")
	source.put(t, "house/温度", "ΟΔΟΣ")
	source.put(t, "wifi/password", "leaking valve")
	for filter, want := range map[string]string{
		"leaking": "house/zone/garden/Valve", "valve ": "house/zone/garden/Valve", "Zone/garden": "house/zone/garden/Valve",
		"温度": "house/温度", "οδος": "house/温度", "1999": "house/sensor/1999",
	} {
		found, err := source.keys.search(filter, "")
		if err != nil || len(found.Items) != 1 || found.Items[0].Key != want || found.More {
			t.Errorf("%q finds %+v, %v", filter, found, err)
		}
	}
	if found, _ := source.keys.search("DRY", ""); len(found.Items) != maxValues || !found.More {
		t.Errorf("of many hits, the page gets %d, and more: %v", len(found.Items), found.More)
	}
}

func TestSearchNeverFindsOwnOrOtherKeys(t *testing.T) {
	source, _ := newTestServer(t)
	for _, key := range []string{".edgeraft/files/x", "edgeraft/once/x", "edgeraft/x", "wifi"} {
		source.put(t, key, "marked")
	}
	for _, shown := range [][]string{nil, {"house/"}, {".", "e"}, {".edgeraft/", "edgeraft/"}} {
		if found, err := (Keys{source.keys.Store, shown}).search("marked", "wifi"); err != nil || len(found.Items) > 0 {
			t.Errorf("%q shows %+v, %v", shown, found.Items, err)
		}
	}
}
