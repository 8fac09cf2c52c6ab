package catalog

import (
	"fmt"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/compat/wording"
	"github.com/edgeraft/edgeraft/internal/service"
)

func TestWarningOfAnOldSupervisor(t *testing.T) {
	for _, c := range []struct {
		report api.ProgramReport
		want   string
	}{
		{api.ProgramReport{}, "[]"},
		{api.ProgramReport{State: api.ProgramStandby, Generation: service.SupervisorGeneration}, "[]"},
		{api.ProgramReport{State: api.ServiceRunning, Token: 7, Generation: 1}, "[]"},
		{api.ProgramReport{State: api.ProgramStandby}, "systemctl restart edgeraft-service@wiki.service"},
		{api.ProgramReport{State: api.ServiceRunning, Token: 7}, "restarts the service"},
	} {
		if got := fmt.Sprint(oldSupervisor(service.Spec{Name: "wiki"}, c.report)); !strings.Contains(got, c.want) {
			t.Errorf("%+v: %s", c.report, got)
		}
	}
}

func TestReportOfARestartedStandby(t *testing.T) {
	for ended, want := range map[bool]string{true: "3", false: "2"} {
		p := Programs{Changed: func() {}}
		done, err := p.Report("wiki", 1, 1, api.ProgramReport{State: api.ProgramStandby, Version: "2"})
		if err != nil {
			t.Fatal(err)
		}
		if ended {
			done()
		}
		if _, err := p.Report("wiki", 2, 1, api.ProgramReport{State: api.ProgramNotReady, Version: "3"}); err != nil {
			t.Fatal(err)
		}
		if got := p.Reports()["wiki"].Version; got != want {
			t.Errorf("the first call has ended: %t; got version %s", ended, got)
		}
	}
}

func TestOldHolderWithDataIsStoppedFirst(t *testing.T) {
	const want = "sudo edgeraft service stop wiki && sudo systemctl restart edgeraft-service@wiki.service && sudo edgeraft service start wiki   "
	w := oldSupervisor(service.Spec{Name: "wiki", Data: []string{"/srv"}}, api.ProgramReport{State: api.ServiceRunning, Token: 7})[0]
	if !strings.HasPrefix(w.Next, want) || w.Cause != wording.Derive(w.Text).Cause {
		t.Errorf("%+v", w)
	}
}
