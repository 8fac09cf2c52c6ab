package failover

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/service"
)

func TestFailingProgramsAreFindingsEverywhere(t *testing.T) {
	t.Parallel()
	c := harness.QuietCluster(t)
	first := c.Agents[0]
	broken := filepath.Join(t.TempDir(), "broken")
	if err := os.WriteFile(broken, []byte("#!/no/such/interpreter\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, command := range map[string]string{"x": "false", "y": broken} {
		c.Net.Start(first.Number, lab.Command{Name: name, Env: first.Env, Args: append(slices.Clone(harness.Program), "lock", "--restart", name, "--", command)})
	}
	for _, a := range c.Agents {
		a.AwaitFinding("service_failing")
	}
	c.AwaitScreens(`^No service runs\.`, `x is failing`, `y is failing`, `\nx +failing .*\ny +failing `, `Its last error: .*exit code 1\n`, `Its last error: cannot start`)
}

// keepReporting stands in for the supervisor of a service until the test ends.
func keepReporting(t *testing.T, a *harness.Agent, name string, report api.ProgramReport) {
	report.Generation = service.SupervisorGeneration
	var calls sync.WaitGroup
	t.Cleanup(calls.Wait)
	calls.Go(func() {
		pace := time.Tick(time.Second)
		for seq := uint64(1); t.Context().Err() == nil; seq++ {
			_, _ = a.Client.ReportProgram(t.Context(), name, 1, seq, report) // the status shows a lasting error
			<-pace
		}
	})
}

// startNumbered defines a service with a holder, a ready standby and one that is not. Each tenth fails.
func startNumbered(t *testing.T, c *harness.Cluster, i int) {
	name := fmt.Sprintf("service-%02d", i)
	holder := c.Agents[i%3]
	if err := holder.Client.DefineService(t.Context(), api.ServiceSpec{Name: name, Units: []string{name + ".service"}}); err != nil {
		t.Error(err)
		return
	}
	held, err := holder.Client.AcquireLock(t.Context(), name, client.AcquireOptions{TTL: 10 * time.Minute, Wait: time.Minute})
	if err != nil {
		t.Error(err)
		return
	}
	report := api.ProgramReport{State: api.ServiceRunning, Token: held.Token}
	if i%10 == 0 {
		report.State = api.ServiceFailing
		report.Detail = name + " has crashed"
	}
	keepReporting(t, holder, name, report)
	keepReporting(t, c.Agents[(i+1)%3], name, api.ProgramReport{State: api.ProgramStandby})
	keepReporting(t, c.Agents[(i+2)%3], name, api.ProgramReport{State: api.ProgramNotReady, Detail: "no image of " + name})
}

func TestHundredServicesHaveOneAnswer(t *testing.T) {
	t.Parallel()
	c := harness.QuietCluster(t)
	var starts sync.WaitGroup
	for i := range 100 {
		starts.Go(func() { startNumbered(t, c, i) })
	}
	starts.Wait()
	lab.Eventually(t, "all devices give one answer", time.Minute*harness.Slowness, func() error {
		var first []any
		for _, a := range c.Agents {
			s, err := a.Status()
			if err != nil {
				return err
			}
			findings := slices.DeleteFunc(s.Findings, func(x api.Finding) bool { return x.Service == "" })
			told := []any{s.Answer, findings, s.Services}
			if first == nil {
				first = told
			}
			if s.Answer.Text != "90 of 100 services run." || len(findings) != 10+100 || !reflect.DeepEqual(told, first) {
				return fmt.Errorf("%s differs: %+v, with %d findings", a.Name(), s.Answer, len(findings))
			}
		}
		return nil
	})
	c.AwaitScreens(`service-90 +failing +device-1 .* device-2\n`, `Its last error: service-90 has crashed\n`, `\n  device-3: no image of service-90\.\n`)
}
