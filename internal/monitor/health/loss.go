package health

import (
	"fmt"
	"slices"
	"strings"
)

// LossyLink is a link that loses many of the packets from another member.
type LossyLink struct {
	From    string
	Percent int
}

func linkLossy(f *Facts) []found {
	var names []string
	worst := 0
	for _, link := range f.Device.Lossy {
		names = append(names, link.From)
		worst = max(worst, link.Percent)
	}
	return f.when(worst > 0, "The network loses packets from "+strings.Join(slices.Compact(names), ", ")+" to "+f.self()+".",
		fmt.Sprintf("Up to %d %% are lost. Check the cable or the Wi-Fi signal.", worst), "ip -s link")
}
