package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// quietCluster forms a cluster of three devices without discovery.
func quietCluster(t *testing.T, settings ...string) *cluster {
	c := &cluster{t: t, net: lab.New(t, 3)}
	settings = append(settings, "EDGERAFT_DISCOVERY=off", "EDGERAFT_PEERS=10.77.0.1:7521,10.77.0.2:7521,10.77.0.3:7521")
	for i := range 3 {
		c.agents = append(c.agents, newAgent(t, c.net, i+1, settings...))
	}
	c.form()
	return c
}

// awaitScreens waits until the output of `edgeraft status` matches all patterns on each device.
func (c *cluster) awaitScreens(patterns ...string) {
	c.t.Helper()
	for _, a := range c.agents {
		lab.Eventually(c.t, "the status of "+a.name(), time.Minute*slowness, func() error {
			screen, _ := a.cli("", "status") // a finding sets the exit code
			for _, pattern := range patterns {
				if !regexp.MustCompile(pattern).MatchString(screen) {
					return fmt.Errorf("no %q in\n%s", pattern, screen)
				}
			}
			return nil
		})
	}
}

func TestFailingProgramsAreFindingsEverywhere(t *testing.T) {
	t.Parallel()
	c := quietCluster(t)
	first := c.agents[0]
	broken := filepath.Join(t.TempDir(), "broken")
	if err := os.WriteFile(broken, []byte("#!/no/such/interpreter\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, command := range map[string]string{"x": "false", "y": broken} {
		c.net.Start(first.i, lab.Command{Name: name, Env: first.env, Args: append(slices.Clone(program), "lock", "--restart", name, "--", command)})
	}
	for _, a := range c.agents {
		a.awaitFinding("service_failing")
	}
	c.awaitScreens(`^No service runs\.`, `x is failing`, `y is failing`, `\nx +failing .*\ny +failing `, `Its last error: .*exit code 1\n`, `Its last error: cannot start`)
}

// keepReporting stands in for the supervisor of a service until the test ends.
func keepReporting(t *testing.T, a *agent, name string, report api.ProgramReport) {
	var calls sync.WaitGroup
	t.Cleanup(calls.Wait)
	calls.Go(func() {
		pace := time.Tick(time.Second)
		for seq := uint64(1); t.Context().Err() == nil; seq++ {
			_, _ = a.client.ReportProgram(t.Context(), name, 1, seq, report) // the status shows a lasting error
			<-pace
		}
	})
}

// startNumbered defines a service with a holder, a ready standby and one that is not. Each tenth fails.
func startNumbered(t *testing.T, c *cluster, i int) {
	name := fmt.Sprintf("service-%02d", i)
	holder := c.agents[i%3]
	if err := holder.client.DefineService(t.Context(), api.ServiceSpec{Name: name, Units: []string{name + ".service"}}); err != nil {
		t.Error(err)
		return
	}
	held, err := holder.client.AcquireLock(t.Context(), name, client.AcquireOptions{TTL: 10 * time.Minute, Wait: time.Minute})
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
	keepReporting(t, c.agents[(i+1)%3], name, api.ProgramReport{State: api.ProgramStandby})
	keepReporting(t, c.agents[(i+2)%3], name, api.ProgramReport{State: api.ProgramNotReady, Detail: "no image of " + name})
}

func TestHundredServicesHaveOneAnswer(t *testing.T) {
	t.Parallel()
	c := quietCluster(t)
	var starts sync.WaitGroup
	for i := range 100 {
		starts.Go(func() { startNumbered(t, c, i) })
	}
	starts.Wait()
	lab.Eventually(t, "all devices give one answer", time.Minute*slowness, func() error {
		var first []any
		for _, a := range c.agents {
			s, err := a.status()
			if err != nil {
				return err
			}
			findings := slices.DeleteFunc(s.Findings, func(x api.Finding) bool { return x.Service == "" })
			told := []any{s.Answer, findings, s.Services}
			if first == nil {
				first = told
			}
			if s.Answer.Text != "90 of 100 services run." || len(findings) != 10+100 || !reflect.DeepEqual(told, first) {
				return fmt.Errorf("%s differs: %+v, with %d findings", a.name(), s.Answer, len(findings))
			}
		}
		return nil
	})
	c.awaitScreens(`service-90 +failing +device-1 .* device-2\n`, `Its last error: service-90 has crashed\n`, `\n  device-3: no image of service-90\.\n`)
}
