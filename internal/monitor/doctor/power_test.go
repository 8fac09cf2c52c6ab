package doctor

import (
	"os"
	"testing"
	"testing/fstest"
)

func TestVoltageSensor(t *testing.T) {
	for alarm, want := range map[string]Level{"0\n": OK, "1\n": Error} {
		root := t.TempDir()
		err := os.CopyFS(root, fstest.MapFS{
			hwmon + "hwmon0/name":            {Data: []byte("cpu_thermal\n")},
			hwmon + "hwmon1/name":            {Data: []byte("rpi_volt\n")},
			hwmon + "hwmon1/in0_lcrit_alarm": {Data: []byte(alarm)},
		})
		if got := host(root).power(); err != nil || len(got) != 1 || got[0].Level != want {
			t.Errorf("%q: %+v, %v", alarm, got, err)
		}
	}
}
