package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
)

const devices = 3

// system is one of the two systems with its three devices, numbered from 0.
type system struct {
	name     string
	commands [devices]lab.Command
	running  [devices]*lab.Process
	// write writes a value through a device.
	write func(ctx context.Context, i int, key string, value []byte) error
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
func startEdgeraft(t *testing.T, revision string) *system {
	t.Helper()
	c := agents.New(t, nil, devices)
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
		name: cmp.Or(revision, "edgeraft"),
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

func startEtcd(t *testing.T, program string) *system {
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
		peers[i], all[i] = url, fmt.Sprintf("m%d=%s", i, url)
	}
	var clients [devices]*clientv3.Client
	s := &system{
		name: "etcd " + version,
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
		s.running[i] = lab.Start(t, s.commands[i])
		c, err := clientv3.New(clientv3.Config{Endpoints: users[i : i+1], DialOptions: []grpc.DialOption{grpc.WithConnectParams(grpc.ConnectParams{MinConnectTimeout: time.Second})}})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		clients[i] = c
	}
	return s
}
