package agent_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/agent"
	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	internal "github.com/edgeraft/edgeraft/internal/agent"
	"github.com/edgeraft/edgeraft/internal/config"
	"github.com/edgeraft/edgeraft/internal/grants"
	"github.com/edgeraft/edgeraft/internal/test/testenv"
	"github.com/edgeraft/edgeraft/raft"
)

// patience only ends a test that would hang.
const patience = 3 * time.Minute

// site has the settings of the devices a, b, c and so on, which may run different programs over time.
type site struct {
	t       *testing.T
	ctx     context.Context
	configs []agent.Config
}

// newSite returns n devices. The first ones found the cluster, and the others join it.
func newSite(t *testing.T, n, founders int) *site {
	t.Parallel()
	return newHeavySite(t, n, founders)
}

// newHeavySite is newSite for a test that runs alone. With the race detector, a large state stops the
// whole process for seconds, and with it the elections of other tests.
func newHeavySite(t *testing.T, n, founders int) *site {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	t.Cleanup(cancel)
	s := &site{t: t, ctx: ctx}
	key, at := agent.NewKey(), addresses(t, n)
	for i := range n {
		c := agent.Config{Dir: testenv.ShortDir(t), Key: key, Peers: at, Log: t.Output(), Settings: map[string]string{
			"udp.listen": at[i], "name": string(rune('a' + i)), "volatile_storage": "allow",
		}}
		if i < founders {
			c.Devices = founders
		}
		s.configs = append(s.configs, c)
	}
	return s
}

// process is a program or a packaged agent that was started.
type process struct {
	*site
	agent  *agent.Agent // nil for the packaged agent
	socket *client.Client
	cancel context.CancelFunc
	ended  chan struct{}
	err    error // of Run
}

func (s *site) launch(p *process, run func(context.Context) error) *process {
	ctx, cancel := context.WithCancel(s.ctx)
	p.site, p.cancel, p.ended = s, cancel, make(chan struct{})
	go func() {
		defer close(p.ended)
		p.err = run(ctx)
	}()
	s.t.Cleanup(p.stop)
	p.await("an answer", func(api.Status) bool { return true })
	return p
}

// run starts a program on a device.
func (s *site) run(device int, app agent.App) *process {
	s.t.Helper()
	c := s.configs[device]
	c.App = app
	a, err := agent.New(c)
	s.check(err)
	return s.launch(&process{agent: a, socket: a.Client()}, a.Run)
}

// startPackaged starts the agent without a program on a device that has no invitation.
func (s *site) startPackaged(device int) *process {
	s.t.Helper()
	c := s.configs[device]
	cfg, err := config.ForProgram(c.Dir, c.Settings)
	s.check(err)
	cfg.Peers, cfg.Discovery = c.Peers, config.DiscoveryOff
	return s.launch(&process{socket: client.New(cfg.Socket)}, func(ctx context.Context) error {
		return internal.Run(ctx, config.Source{}, cfg, grants.Store{}, c.Log)
	})
}

// runPackaged has the agent without a program join the cluster.
func (s *site) runPackaged(device int) *process {
	s.t.Helper()
	p := s.startPackaged(device)
	_, err := p.socket.Join(s.ctx, s.configs[device].Key)
	s.check(err)
	return p
}

// foundPackaged has the agent without a program found a cluster. All devices get its invitation.
func (s *site) foundPackaged(device int) *process {
	s.t.Helper()
	p := s.startPackaged(device)
	setup, err := p.socket.Init(s.ctx)
	s.check(err)
	for i := range s.configs {
		s.configs[i].Key = setup.Key
	}
	return p
}

func (s *site) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (p *process) stop() {
	p.cancel()
	<-p.ended
	p.socket.Close()
}

// failure waits for the end of the process, and checks that its error has all parts.
func (p *process) failure(parts ...string) {
	p.t.Helper()
	<-p.ended
	for _, part := range parts {
		if p.err == nil || !strings.Contains(p.err.Error(), part) {
			p.t.Fatalf("Run ended with %v, want %q", p.err, part)
		}
	}
}

// await polls the status until it is as wanted, or the process has ended.
func (p *process) await(what string, wanted func(api.Status) bool) (st api.Status, running bool) {
	p.t.Helper()
	for poll := time.Tick(20 * time.Millisecond); ; {
		if now, err := p.socket.Status(p.ctx); err == nil {
			if st = now; wanted(st) {
				return st, true
			}
		}
		select {
		case <-poll:
		case <-p.ended:
			if p.ctx.Err() != nil {
				p.t.Fatalf("waited in vain for %s; the findings are %+v", what, st.Findings)
			}
			return st, false
		}
	}
}

// until is await for a process that must go on.
func (p *process) until(what string, wanted func(api.Status) bool) api.Status {
	p.t.Helper()
	st, running := p.await(what, wanted)
	if !running {
		p.t.Fatalf("waited for %s, and Run ended with: %v", what, p.err)
	}
	return st
}

func findingOf(st api.Status, code string) (api.Finding, bool) {
	i := slices.IndexFunc(st.Findings, func(f api.Finding) bool { return f.Code == code })
	if i < 0 {
		return api.Finding{}, false
	}
	return st.Findings[i], true
}

// finding waits for a finding whose text or detail has a part.
func (p *process) finding(code, part string) api.Status {
	p.t.Helper()
	return p.until(code+" with "+part, func(st api.Status) bool {
		f, ok := findingOf(st, code)
		return ok && strings.Contains(f.Text+" "+f.Detail, part)
	})
}

func (p *process) noFinding(code string) {
	p.t.Helper()
	p.until("the end of "+code, func(st api.Status) bool {
		_, ok := findingOf(st, code)
		return !ok
	})
}

func (p *process) voters(n int) {
	p.t.Helper()
	p.until(strconv.Itoa(n)+" voters", func(st api.Status) bool {
		return len(st.Members) == n && !slices.ContainsFunc(st.Members, func(m api.Member) bool { return m.Role != "voter" })
	})
}

// propose commits a command once, also across a slow change of leader, and checks its result.
func (p *process) propose(command, want string) {
	p.t.Helper()
	once := p.socket.WithKey(client.Key{Text: rand.Text()})
	got, err := once.Propose(p.ctx, []byte(command))
	for client.Code(err) == api.CodeNoLeader || client.Code(err) == api.CodeOutcomeUnknown {
		got, err = once.Propose(p.ctx, []byte(command))
	}
	if err != nil || string(got.ResultBytes) != want {
		p.t.Fatalf("propose %.20q: %q, %v; want %s", command, got.ResultBytes, err, want)
	}
}

func (p *process) transport() *http.Transport {
	return &http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("unix", p.socket.Socket())
	}}
}

// send makes a call with a timeout, which package client cannot set. It returns the answer or the error.
func (p *process) send(method, target string, body []byte) string {
	request, _ := http.NewRequestWithContext(p.ctx, method, "http://edgeraft"+target, bytes.NewReader(body))
	answer, err := p.transport().RoundTrip(request)
	if err != nil {
		return err.Error()
	}
	defer answer.Body.Close()
	text, _ := io.ReadAll(answer.Body)
	return string(text)
}

func (p *process) backup() []byte {
	p.t.Helper()
	body, _, err := p.socket.Backup(p.ctx, client.BackupOptions{Timeout: time.Minute})
	p.check(err)
	defer body.Close()
	file, err := io.ReadAll(body)
	p.check(err)
	return file
}

func (p *process) restore(file []byte) error {
	_, err := p.socket.Restore(p.ctx, bytes.NewReader(file), int64(len(file)))
	return err
}

// snapshot returns when the device has all commands, and a snapshot with them.
func (p *process) snapshot() {
	p.t.Helper()
	p.check(p.agent.Read(p.ctx, func() {}))
	before := p.until("a status", func(api.Status) bool { return true })
	p.until("a snapshot", func(st api.Status) bool {
		return p.agent.Snapshot(p.ctx) == nil && st.Storage.Snapshot >= before.Node.Applied
	})
}

// account adds the number of each command to a sum. The result is the new sum.
type account struct{ Sum int }

func (a *account) withFee(fee int) func(raft.Entry) []byte {
	return func(e raft.Entry) []byte {
		n, _ := strconv.Atoi(strings.TrimSpace(string(e.Data))) // other commands add nothing
		a.Sum += n - fee
		return strconv.AppendInt(nil, int64(a.Sum), 10)
	}
}

// bank returns a program without versions.
func bank(fee int) agent.App {
	a := &account{}
	return agent.JSON(a, a.withFee(fee))
}
