package web

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
)

func after(t *testing.T, s Settings, changes ...api.PageChange) Settings {
	t.Helper()
	for _, change := range changes {
		var err error
		if s, err = s.After(change, "attic"); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func TestStoredSettings(t *testing.T) {
	const stored = `{"cluster":"c","open":true,"port":8080,"shown":["house/"],"closings":{"attic":1},"changes":1,"origin":"c"}`
	s := after(t, DecodeSettings(nil, "c"), api.PageChange{Port: 8080, Show: "old/"}, api.PageChange{Close: true}, api.PageChange{Show: "house/"}, api.PageChange{})
	if got := string(s.Encode()); got != stored {
		t.Errorf("got %s", got)
	}
	if s = DecodeSettings([]byte(stored), "c"); s.ListensAt() != 8080 || s.Epoch() != "c attic=1" {
		t.Errorf("the stored settings read as %+v", s)
	}
	if s = DecodeSettings([]byte(stored), "another"); s.Open || !s.IsInitial() {
		t.Errorf("another cluster adopts %+v", s)
	}
	if s = after(t, DecodeSettings([]byte("8080"), "c"), api.PageChange{Show: "house/"}); s.ListensAt() != 8080 || s.Epoch() != "" {
		t.Errorf("the page of release 0.7 becomes %+v", s)
	}
}

func TestShownPrefixesHaveALimit(t *testing.T) {
	var s Settings
	for i := range maxShown {
		s = after(t, s, api.PageChange{Show: fmt.Sprint(i)})
	}
	if _, err := s.After(api.PageChange{Show: "x"}, "attic"); err == nil {
		t.Error("a further prefix is accepted")
	}
}

// pageCopy is the settings of one device, with the closings that have reached it in any way.
type pageCopy struct {
	Settings
	heard uint64 // one bit for each step that was a closing
}

func (c *pageCopy) hear(other pageCopy) {
	c.Settings = c.Merge(DecodeSettings(other.Encode(), "c"))
	c.heard |= other.heard
}

// Three devices get commands, and hear of each other and of old backups in any order.
func TestNoLinkOutlastsAClosing(t *testing.T) {
	changes := []api.PageChange{{}, {Close: true}, {Port: 8080}, {Show: "a"}, {Show: "b"}}
	for seed := range uint64(300) {
		dice := rand.New(rand.NewPCG(seed, 0))
		first := pageCopy{Settings: DecodeSettings([]byte([]string{"", "7521"}[seed%2]), "c")}
		devices := []pageCopy{first, first, first}
		past := []pageCopy{first}
		knownAtPrinting := map[string]uint64{} // by the epoch of a link
		for step := range 40 {
			i := dice.IntN(len(devices))
			d := &devices[i]
			if dice.IntN(2) == 0 {
				d.hear(past[dice.IntN(len(past))])
			} else {
				change := changes[dice.IntN(len(changes))]
				if d.Settings, _ = d.After(change, fmt.Sprint(i)); change.Close {
					d.heard |= 1 << step
				}
			}
			past = append(past, *d)
			if known, printed := knownAtPrinting[d.Epoch()]; d.Open && printed && known != d.heard {
				t.Fatalf("seed %d: the link of %q works after a further closing", seed, d.Epoch())
			} else if d.Open {
				knownAtPrinting[d.Epoch()] = d.heard
			}
		}
		for _, pair := range [][2]int{{0, 1}, {0, 2}, {1, 0}, {2, 0}} {
			devices[pair[0]].hear(devices[pair[1]])
		}
		if want := devices[0].Encode(); !bytes.Equal(devices[1].Encode(), want) || !bytes.Equal(devices[2].Encode(), want) {
			t.Fatalf("seed %d: the devices end with %+v", seed, devices)
		}
	}
}
