package replica

import (
	"testing"

	"github.com/edgeraft/edgeraft/internal/failover/data/replica/store"
)

func TestStoredTagOutlastsTheMembers(t *testing.T) {
	rejoined := DeviceCopy{Device: "a", tag: 12, Description: Description{Tag: new(uint64(99)), Points: make([]store.Point, 1)}}
	copies := []DeviceCopy{rejoined, {Device: "off", tag: 0}, {Device: "new", tag: 99}}
	if id := AllSaved(copies)[0].ID; id != 99 {
		t.Errorf("the state has the ID %d", id)
	}
	if tag, _ := freeTag("new", copies); tag != 1 {
		t.Errorf("the new device takes the tag %d", tag)
	}
}
