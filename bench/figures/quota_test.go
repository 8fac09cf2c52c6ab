package figures

import (
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
)

// TestQuotaMQTT prints what a hosted broker would charge for, by Mosquitto's own counters.
func TestQuotaMQTT(t *testing.T) {
	c, net := foundMQTT(t, 3, "mqtt")
	lab.NeedCommand(t, "mosquitto_sub", "mosquitto-clients")
	count := func(topic string) float64 {
		out, err := exec.Command("ip", "netns", "exec", net.Namespace(net.Devices()), "mosquitto_sub", "-C", "1", "-W", "10", "-t", "$SYS/broker/"+topic).Output()
		n, malformed := strconv.ParseFloat(strings.TrimSpace(string(out)), 64)
		if err != nil || malformed != nil {
			t.Fatalf("%s: %q, %v", topic, out, err)
		}
		return n
	}
	counters := func() (publications, bytes float64) {
		return count("publish/messages/received"), count("bytes/received") + count("bytes/sent")
	}
	measure := func(what string) {
		pause(15 * time.Second) // until the traffic of the start has ended
		publicationsBefore, bytesBefore := counters()
		pause(*idle)
		publications, bytes := counters()
		rate := (bytes - bytesBefore) / idle.Seconds()
		fmt.Printf("%s: %.1f publications/s, %.0f bytes/s in and out, %.1f GB in 30 days\n",
			what, (publications-publicationsBefore)/idle.Seconds(), rate, rate*30*24*3600/1e9)
	}
	measure("idle")
	for _, a := range c.Agents {
		for n := range 5 {
			command := a.Command
			command.Args = []string{command.Args[0], "lock", "--restart", fmt.Sprint("service-", n), "--", "sleep", "1d"}
			lab.Start(t, command)
		}
	}
	measure("five locks")
}
