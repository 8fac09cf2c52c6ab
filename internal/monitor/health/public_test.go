package health

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
)

func TestPublicStatusQuotesNoProgramAndNoKey(t *testing.T) {
	f := facts(func(f *Facts) {
		reports := []api.ObjectReport{{Device: f.Status.Node.ID, Reason: "KeyError: marked"}}
		f.Status.Objects = []api.Object{{Name: "bank", Stopped: reports, Unsure: reports}}
		f.FailedJobs = []FailedJob{{Key: api.KeyJobFailed + "backup/a", Cause: "marked: not found"}}
		f.Status.State = api.State{Bytes: 99, LimitBytes: 100}
		f.MainPrefix = "marked/"
	})
	public := PublicStatus(*f)
	full, _ := Judge(f)
	if text := fmt.Sprintf("%+v", public); strings.Contains(text, "marked") || len(public.Findings) != len(full) {
		t.Errorf("the public status is %s", text)
	}
	for _, x := range full {
		if !strings.Contains(x.Detail, "marked") {
			t.Errorf("an administrator reads only %+v", x)
		}
	}
}
