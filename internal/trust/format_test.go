package trust

import (
	"encoding/hex"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/seal"
	"github.com/edgeraft/edgeraft/raft"
)

// Devices of other releases read the file and the reports.
func TestTrustFormats(t *testing.T) {
	const stolen, member = "0400000000000000", "0800000000000000"
	s := state{
		Epoch: 3, EpochLost: true, Invitation: seal.KeyFrom([seal.KeyLen]byte{0xab}),
		Blocked: map[raft.NodeID]uint64{stolen: 1}, Joined: map[raft.NodeID]raft.Time{member: 5000},
		Member: true, Owned: true, Brought: seal.NewKey(), Replaced: []string{"01020304"},
	}
	report := "0000000000000003" + "ab" + strings.Repeat("00", 31) + hex.EncodeToString([]byte(stolen)) + "0000000000000001"
	for kind, want := range map[byte]string{kindReport: "01" + report, kindAnswer: "02" + report} {
		if got := hex.EncodeToString(s.encode(kind)); got != want {
			t.Errorf("the report is %s, want %s", got, want)
		}
	}
	if got, want := hex.EncodeToString(state{Epoch: 3}.encode(kindReport)), "01"+strings.Repeat("00", 39)+"01"; got != want {
		t.Errorf("the report without an invitation is %s, want %s", got, want)
	}
	dir := t.TempDir()
	if err := writeFile(Config{Self: member, DataDir: dir}, s); err != nil {
		t.Fatal(err)
	}
	want := `{"version":1,"epoch":3,"invitation_id":"` + s.Invitation.ID().String() +
		`","blocked":{"0400000000000000":1},"joined":{"0800000000000000":5000},"epoch_lost":true,` +
		`"owned":true,"member":"0800000000000000","invitation":"` + s.Invitation.Text() + `","brought":"` + s.Brought.Text() + `","replaced":["01020304"]}` + "\n"
	if got, err := os.ReadFile(filepath.Join(dir, "trust")); err != nil || string(got) != want {
		t.Errorf("the file has %s, want %s (%v)", got, want, err)
	}
}
