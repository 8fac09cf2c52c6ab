package agent

import (
	"errors"
	"fmt"
	"os/exec"
	"sync"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/integration/harness"
)

// lacksFinding returns nil if the status of an agent has a finding with this code.
func lacksFinding(a *harness.Agent, code string) error {
	st, err := a.Status()
	if err != nil {
		return err
	}
	for _, w := range st.Findings {
		if w.Code == code {
			return nil
		}
	}
	return fmt.Errorf("findings %+v, disk %+v", st.Findings, st.Storage.Disk)
}

// refuses checks that the agent does not start, that it exits with this code, and that its message
// has each text of want.
func refuses(a *harness.Agent, code int, want ...string) {
	a.T.Helper()
	a.Fails([]string{"run"}, code, want...)
}

// code returns the code of an agent's error answer, and "" for any other error.
func code(err error) string {
	var answer *client.Error
	if errors.As(err, &answer) {
		return answer.Code
	}
	return ""
}

// curl runs curl in the network of a device, and returns the answer with its status.
func curl(a *harness.Agent, args ...string) string {
	a.T.Helper()
	args = append([]string{"netns", "exec", a.Net.Namespace(a.Number), "curl", "--silent", "--max-time", "20", "--write-out", " %{http_code}"}, args...)
	out, _ := exec.Command("ip", args...).Output() // without a connection the status is 000
	return string(out)
}

// doctors runs doctor on all devices at the same time.
func doctors(c *harness.Cluster) []harness.Report {
	c.T.Helper()
	out := make([]harness.Report, len(c.Agents))
	var wg sync.WaitGroup
	for i, a := range c.Agents {
		wg.Go(func() { out[i] = a.Doctor() })
	}
	wg.Wait()
	return out
}
