package agent

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
)

// alarmLog is a program for on_alarm, which notes the state and the code of each alarm.
type alarmLog struct {
	t       *testing.T
	program string
}

func newAlarmLog(t *testing.T) alarmLog {
	l := alarmLog{t, filepath.Join(t.TempDir(), "alarm")}
	if err := os.WriteFile(l.program, []byte("#!/bin/sh\n[ ! -e $0.refuses ] && echo $1:$EDGERAFT_CODE >> $0.log\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	return l
}

func (l alarmLog) setting() string { return "EDGERAFT_ON_ALARM=" + l.program }

// refuse makes the program fail until accept is called.
func (l alarmLog) refuse() {
	if err := os.WriteFile(l.program+".refuses", nil, 0o600); err != nil {
		l.t.Fatal(err)
	}
}

func (l alarmLog) accept() {
	if err := os.Remove(l.program + ".refuses"); err != nil {
		l.t.Fatal(err)
	}
}

func (l alarmLog) await(want ...string) {
	l.t.Helper()
	lab.Eventually(l.t, fmt.Sprint("the alarms ", want), 4*time.Minute*harness.Slowness, func() error {
		text, _ := os.ReadFile(l.program + ".log")
		if !slices.Equal(strings.Fields(string(text)), want) {
			return fmt.Errorf("they are %q", text)
		}
		return nil
	})
}
