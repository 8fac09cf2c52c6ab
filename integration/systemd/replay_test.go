package systemd

import (
	"os"

	"github.com/edgeraft/edgeraft/internal/test/partsim"
)

// replayed names the fixed histories of the simulator that also run on real devices.
var replayed = []string{"start-beside-crash-loop", "stop-through-api", "failed-stop", "restart-with-typo"}

func (s *Site) fixedHistories() {
	var histories []NamedHistory
	for _, name := range replayed {
		text, err := os.ReadFile("../../internal/test/partsim/testdata/" + name + ".txt")
		if err != nil {
			s.T.Fatal(err)
		}
		h, err := partsim.Parse(string(text))
		if err != nil {
			s.T.Fatal(name, err)
		}
		histories = append(histories, NamedHistory{name, h})
	}
	s.Replay(histories, len(histories), func(h NamedHistory, difference error) {
		if difference != nil {
			s.T.Errorf("%s differs at %v", h.Name, difference)
		}
	})
}
