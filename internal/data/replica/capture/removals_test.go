package capture

import (
	"os/exec"
	"testing"
)

func TestEmptiedFolderIsNoticedAfterItsRefill(t *testing.T) {
	for script, want := range map[string]bool{
		"rm -r *":                              true,
		"rm -r *; mkdir d; touch f d/g":        true,
		"rm f d/g":                             true,
		"mv f d ..; touch f":                   true,
		"rm f; touch f":                        false,
		"rm -r d":                              false,
		"touch t u; mv t f; mv u d/g":          false,
		"touch t; rm t; echo >>f; chmod 600 f": false,
	} {
		t.Run(script, func(t *testing.T) {
			h := newHolder(t, t.TempDir())
			run := func(script string) {
				cmd := exec.Command("sh", "-ec", script)
				cmd.Dir = h.dir
				check(t, cmd.Run())
			}
			emptied := func() (emptied bool) {
				_, err := h.CaptureUnless(t.Context(), func() bool {
					emptied = h.Emptied()
					return false
				})
				check(t, err)
				return emptied
			}
			run("mkdir d; touch f d/g")
			h.capture()
			run(script)
			if got := emptied(); got != want {
				t.Errorf("emptied: %v", got)
			}
			if run("touch later"); emptied() {
				t.Error("the next version is also taken for an emptied one")
			}
		})
	}
}
