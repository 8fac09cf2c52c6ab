package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
)

const devices = 3

// system is one of the two systems with its three devices, numbered from 0.
type system struct {
	name     string
	network  *lab.Network // nil: the loopback interface
	commands [devices]lab.Command
	running  [devices]*lab.Process
	// write writes a value through a device.
	write func(ctx context.Context, i int, key string, value []byte) error
	// read makes a linearizable read through a device.
	read func(ctx context.Context, i int, key string) error
	// watch reports the keys that change on a device, until ctx ends.
	watch func(ctx context.Context, i int, changed func(key string))
	// leads reports whether a device leads.
	leads func(ctx context.Context, i int) bool
}

// used returns the processor time of all devices.
func (s *system) used(t *testing.T) (sum time.Duration) {
	t.Helper()
	for _, p := range s.running {
		sum += agents.ProcessorTime(t, p.PID())
	}
	return sum
}

// activity counts the sent packets and the voluntary context switches of all devices.
type activity struct{ packets, wakeUps float64 }

func (s *system) activity(t *testing.T) (sum activity) {
	t.Helper()
	const sentPackets = 9 // the column of net/dev
	for _, p := range s.running {
		proc := fmt.Sprintf("/proc/%d/", p.PID())
		sum.packets += float64(lab.Numbers(t, proc+"net/dev")["eth0"][sentPackets])
		threads, _ := filepath.Glob(proc + "task/*/status") // the pattern is valid
		for _, thread := range threads {
			sum.wakeUps += float64(lab.Numbers(t, thread)["voluntary_ctxt_switches"][0])
		}
	}
	return sum
}

// leader waits until a device leads, and returns it.
func (s *system) leader(t *testing.T) (leader int) {
	t.Helper()
	lab.Eventually(t, s.name+" has a leader", time.Minute, func() error {
		for leader = range devices {
			if s.leads(t.Context(), leader) {
				return nil
			}
		}
		return errors.New("no device leads")
	})
	return leader
}

// devicesAt returns the devices at a place of the flag -at.
func (s *system) devicesAt(t *testing.T, place string) []int {
	t.Helper()
	leader := s.leader(t)
	all := []int{leader, (leader + 1) % devices, (leader + 2) % devices}
	switch place {
	case "all":
		return all
	case "leader":
		return all[:1]
	case "followers":
		return all[1:]
	}
	t.Fatalf("invalid place %q: give all, leader or followers", place)
	return nil
}

// startEdgeraft starts a revision. "" stands for the working tree.
func startEdgeraft(t *testing.T, on *lab.Network, revision string) *system {
	t.Helper()
	c := agents.New(t, on, devices)
	if revision != "" {
		c.Use(lab.ReleaseBinary(t, revision))
	}
	if *flush > 0 {
		for _, a := range c.Agents {
			slowDown(a.Disk())
		}
	}
	c.Found()
	s := &system{
		name:    cmp.Or(revision, "edgeraft"),
		network: on,
		read: func(ctx context.Context, i int, key string) error {
			_, err := c.Agents[i].Get(ctx, key, client.GetOptions{})
			return err
		},
		watch: func(ctx context.Context, i int, changed func(string)) {
			// After an error, the caller counts each write as failed.
			_ = c.Agents[i].Watch(ctx, client.WatchOptions{Current: true}, func(e api.Event) error {
				changed(e.Key)
				return nil
			})
		},
		write: func(ctx context.Context, i int, key string, value []byte) error {
			_, err := c.Agents[i].Put(ctx, key, value, client.PutOptions{})
			return err
		},
		leads: func(ctx context.Context, i int) bool {
			st, err := c.Agents[i].Status(ctx)
			return err == nil && st.Node.Role == "leader"
		},
	}
	for i, a := range c.Agents {
		s.commands[i], s.running[i] = a.Command, a.Process
	}
	return s
}

func startEtcd(t *testing.T, on *lab.Network, program string) *system {
	t.Helper()
	lab.NeedCommand(t, program, "etcd-server")
	out, err := exec.Command(program, "--version").Output()
	var version string
	if err == nil {
		_, err = fmt.Sscanf(string(out), "etcd Version: %s", &version)
	}
	if err != nil {
		t.Fatalf("ask %s for its version: %v", program, err)
	}
	dir := t.TempDir()
	var peers, users, all [devices]string
	for i, port := range agents.Ports(t, 2*devices) {
		url := fmt.Sprintf("http://127.0.0.1:%d", port)
		if i >= devices {
			users[i-devices] = url
			continue
		}
		if on != nil {
			url = fmt.Sprintf("http://%s:%d", on.Addr(i+1), port)
		}
		peers[i], all[i] = url, fmt.Sprintf("m%d=%s", i, url)
	}
	var clients [devices]*clientv3.Client
	s := &system{
		name:    "etcd " + version,
		network: on,
		read: func(ctx context.Context, i int, key string) error {
			_, err := clients[i].Get(ctx, key)
			return err
		},
		watch: func(ctx context.Context, i int, changed func(string)) {
			for answer := range clients[i].Watch(ctx, "", clientv3.WithPrefix(), clientv3.WithRev(1)) {
				for _, e := range answer.Events {
					changed(string(e.Kv.Key))
				}
			}
		},
		write: func(ctx context.Context, i int, key string, value []byte) error {
			_, err := clients[i].Put(ctx, key, string(value))
			return err
		},
		leads: func(ctx context.Context, i int) bool {
			st, err := clients[i].Status(ctx, users[i])
			return err == nil && st.Leader == st.Header.MemberId
		},
	}
	for i := range devices {
		data := filepath.Join(dir, fmt.Sprint(i))
		if *flush > 0 {
			slowDown(lab.Disk(t, data))
		}
		s.commands[i] = lab.Command{Name: fmt.Sprint("etcd ", i), Args: []string{
			program, "--name", fmt.Sprint("m", i), "--data-dir", data,
			"--listen-peer-urls", peers[i], "--initial-advertise-peer-urls", peers[i],
			"--listen-client-urls", users[i], "--advertise-client-urls", users[i],
			"--initial-cluster", strings.Join(all[:], ","), "--log-level", "error",
		}}
		options := []grpc.DialOption{grpc.WithConnectParams(grpc.ConnectParams{MinConnectTimeout: time.Second})}
		if on == nil {
			s.running[i] = lab.Start(t, s.commands[i])
		} else {
			s.running[i] = on.Start(i+1, s.commands[i])
			options = append(options, grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
				return on.Dial(ctx, i+1, address)
			}))
		}
		c, err := clientv3.New(clientv3.Config{Endpoints: users[i : i+1], DialOptions: options})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		clients[i] = c
	}
	return s
}
