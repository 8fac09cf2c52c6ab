package doctor

import (
	"os"
	"strconv"
	"strings"
)

// throttled has the power and heat problems of a Raspberry Pi (get_throttled of the firmware, see
// "vcgencmd" on raspberrypi.com). It serves only on kernels without the sensor rpi_volt.
const throttled = "sys/devices/platform/soc/soc:firmware/get_throttled"

const hwmon = "sys/class/hwmon/"

// The bits of throttled. The same bits, shifted by sinceStart, are about the time since the boot.
const (
	underVoltage = 1 << 0
	slowedDown   = 1<<1 | 1<<2
	hot          = 1 << 3
	sinceStart   = 16
)

// power judges the power supply of a Raspberry Pi. Other devices have no such file.
func (h host) power() []Finding {
	sensors, _ := os.ReadDir(h.path(hwmon)) // a kernel without sensors has no such folder
	for _, sensor := range sensors {
		if name, _ := h.read(hwmon + sensor.Name() + "/name"); name != "rpi_volt" {
			continue
		}
		// The driver clears the firmware's history every two seconds, and logs each dip.
		switch alarm, _ := h.read(hwmon + sensor.Name() + "/in0_lcrit_alarm"); alarm {
		case "0":
			return []Finding{found(groupMachine, "power", OK, "the voltage is high enough now; `journalctl -k -g voltage` lists earlier dips")}
		case "1":
			return []Finding{judgePower(strconv.Itoa(underVoltage))}
		}
	}
	text, err := h.read(throttled)
	if err != nil {
		return nil
	}
	return []Finding{judgePower(text)}
}

func judgePower(text string) Finding {
	const check = "power"
	say := func(l Level, format string, args ...any) Finding {
		return found(groupMachine, check, l, format, args...)
	}
	const supply = "use the Raspberry Pi's own power supply and a short cable: low voltage damages what is being written to the card"
	bits, err := strconv.ParseUint(strings.TrimPrefix(text, "0x"), 16, 32)
	switch {
	case err != nil:
		return say(Note, "what the firmware says of it is not understood: %.20q", text)
	case bits&underVoltage != 0:
		return say(Error, "the voltage is too low now").do(supply)
	case bits&(underVoltage<<sinceStart) != 0:
		return say(Warning, "the voltage was too low since the start").do(supply)
	case bits&(slowedDown|hot) != 0:
		return say(Warning, "the processor is slowed down now, as it is too hot").do("give it air, or a heat sink").typing("vcgencmd measure_temp")
	case bits&((slowedDown|hot)<<sinceStart) != 0:
		return say(Note, "the processor was slowed down since the start, as it was too hot")
	}
	return say(OK, "voltage and temperature were right since the start")
}
