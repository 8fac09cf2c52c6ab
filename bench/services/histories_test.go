package services

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/systemd"
	"github.com/edgeraft/edgeraft/internal/test/partsim"
)

var (
	historyCount = flag.Uint64("histories", 10, "the number of random histories, from -seed on")
	historyWidth = flag.Int("width", 8, "how many of them may run at once")
)

// BenchmarkHistories fails if real systemd and Docker differ from the simulator of parts.
func BenchmarkHistories(b *testing.B) {
	var histories []systemd.NamedHistory
	for i := range *historyCount {
		seed := *faultSeed + i
		histories = append(histories, systemd.NamedHistory{Name: fmt.Sprint("seed", seed), History: partsim.Calm(seed)})
	}
	var agreed int
	// The log of a benchmark is cut short, and comes only at its end.
	systemd.NewSite(b, systemd.Newest).Replay(histories, *historyWidth, func(h systemd.NamedHistory, difference error) {
		now := time.Now().Format(time.TimeOnly)
		if difference != nil {
			fmt.Println(now, h.Name, "differs at", difference)
			b.Fail()
			return
		}
		agreed++
		fmt.Println(now, h.Name, "agrees")
	})
	fmt.Printf("%d of %d histories agree\n", agreed, len(histories))
}
