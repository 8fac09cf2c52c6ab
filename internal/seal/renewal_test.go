package seal

import (
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// Both devices send a request every 500 ms and answer each one, over a round trip of 600 ms.
func TestRenewalOnASlowLinkLosesNothing(t *testing.T) {
	const step = 10 * time.Millisecond
	const oneWay, period, steps = 30, 50, 2000
	type flight struct {
		to     int
		packet []byte
	}
	for phase := range 20 {
		testenv.Bubble(t, func(t *testing.T) {
			ends := []*device{newDevice(t, invitation), newDevice(t, invitation)}
			newNetwork(t, ends...).send(ends[0], ends[1].id, "first")
			<-time.After([]time.Duration{renewAfter, renewLate}[phase%2] - 2*time.Second)
			arrivals := map[int][]flight{}
			var now, missing, hellos int
			post := func(from int, packet []byte) {
				if len(packet) > 0 {
					arrivals[now+oneWay] = append(arrivals[now+oneWay], flight{1 - from, packet})
				}
			}
			send := func(from int, text string) {
				packet, err := ends[from].Seal(nil, ends[1-from].id, []byte(text))
				if err != nil {
					t.Fatal(err)
				}
				missing++
				post(from, packet)
			}
			for ; now < steps+10*oneWay; now++ {
				<-time.After(step)
				for from := range ends {
					if now < steps && now%period == from*phase*period/20 {
						send(from, "request")
					}
				}
				for _, f := range arrivals[now] {
					if f.packet[0] == kindHello {
						hellos++
					}
					in := ends[f.to].Receive(f.packet)
					for _, reply := range in.Replies {
						post(f.to, reply)
					}
					if in.Plain != nil {
						missing--
					}
					if string(in.Plain) == "request" {
						send(f.to, "answer")
					}
				}
			}
			if missing != 0 || hellos == 0 || hellos > maxHandshakes {
				t.Errorf("phase %d: %d packets lost, %d hellos", phase, missing, hellos)
			}
		})
	}
}
