package agent

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/integration/harness"
	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/internal/seal"
)

// siege is a cluster under load, with an attacker on the same network.
type siege struct {
	*harness.Cluster
	dir      string
	captured [][]byte
	files    int
}

// attack sends datagrams to the targets, by default to all agents. If rounds is 0, the attack lasts
// until the caller kills the returned process.
func (s *siege) attack(rounds int, datagrams [][]byte, targets ...string) *lab.Process {
	s.T.Helper()
	s.files++
	file := filepath.Join(s.dir, fmt.Sprint("datagrams-", s.files))
	var content []byte
	for _, d := range datagrams {
		content = appendDatagram(content, d)
	}
	if err := os.WriteFile(file, content, 0o600); err != nil {
		s.T.Fatal(err)
	}
	if len(targets) == 0 {
		for _, a := range s.Agents {
			targets = append(targets, fmt.Sprintf("%s:%d", s.Net.Addr(a.Number), agentPort))
		}
	}
	p := s.Net.Start(neighbourDevice, lab.Command{Name: "the neighbour",
		Args: append([]string{os.Args[0], "send", fmt.Sprint(rounds), file}, targets...), Env: []string{harness.EnvRole + "=" + roleNeighbour}})
	if rounds > 0 {
		if err := p.Wait(30 * time.Second); err != nil {
			s.T.Fatalf("the neighbour: %v\n%s", err, p.Log())
		}
	}
	return p
}

// attackFrom sends datagrams to all agents once, with a forged source address.
func (s *siege) attackFrom(source string, datagrams [][]byte) {
	s.T.Helper()
	var content []byte
	for _, d := range datagrams {
		content = appendDatagram(content, d)
	}
	file := filepath.Join(s.dir, "spoofed")
	if err := os.WriteFile(file, content, 0o600); err != nil {
		s.T.Fatal(err)
	}
	argv := []string{os.Args[0], "spoof", "1", file, source}
	for _, a := range s.Agents {
		argv = append(argv, fmt.Sprintf("%s:%d", s.Net.Addr(a.Number), agentPort))
	}
	p := s.Net.Start(neighbourDevice, lab.Command{Name: "the neighbour", Args: argv, Env: []string{harness.EnvRole + "=" + roleNeighbour}})
	if err := p.Wait(30 * time.Second); err != nil {
		s.T.Fatalf("the neighbour: %v\n%s", err, p.Log())
	}
}

// listen records datagrams on device 1 until it has enough of them.
func (s *siege) listen(enough int) {
	s.T.Helper()
	file := filepath.Join(s.dir, "captured")
	p := s.Net.Start(1, lab.Command{Name: "the eavesdropper", Args: []string{os.Args[0], "capture", file},
		Env: []string{harness.EnvRole + "=" + roleNeighbour}})
	defer p.Kill()
	lab.Eventually(s.T, "traffic is captured", 30*time.Second, func() error {
		content, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		if s.captured = readDatagrams(content); len(s.captured) < enough {
			return fmt.Errorf("%d datagrams: %s", len(s.captured), p.Log())
		}
		return nil
	})
}

// dropped returns each agent's total of dropped packets for the given reasons.
func (s *siege) dropped(reasons ...string) []uint64 {
	s.T.Helper()
	counts := make([]uint64, len(s.Agents))
	for i, a := range s.Agents {
		st, err := a.Status()
		if err != nil {
			s.T.Fatal(err)
		}
		for _, r := range reasons {
			counts[i] += st.Traffic.Dropped[r]
		}
	}
	return counts
}

// counts checks that each agent's total of dropped packets for the given reasons has grown by at
// least least.
func (s *siege) counts(what string, before []uint64, least uint64, reasons ...string) {
	s.T.Helper()
	lab.Eventually(s.T, fmt.Sprintf("%s: %d more of %v are counted on each agent", what, least, reasons), 20*time.Second, func() error {
		now := s.dropped(reasons...)
		for i := range now {
			if now[i] < before[i]+least {
				return fmt.Errorf("%v before, %v now", before, now)
			}
		}
		return nil
	})
}

// unharmed checks that the same agents are members and healthy, that they know each other at their
// own addresses, and that they commit.
func (s *siege) unharmed(after string) {
	s.T.Helper()
	s.AwaitProgress(s.Agents)
	for _, a := range s.Agents {
		lab.Eventually(s.T, fmt.Sprintf("after %s %s is healthy", after, a.Name()), 30*time.Second, func() error {
			st, err := a.Status()
			if err != nil {
				return err
			}
			astray := slices.ContainsFunc(st.Members, func(m api.Member) bool {
				return strings.HasPrefix(m.Address, s.Net.Addr(neighbourDevice)+":")
			})
			if (st.Cluster.Leader == "" || st.Answer.NeedsPerson()) || len(st.Members) != len(s.Agents) || astray {
				return fmt.Errorf("status is %+v", st)
			}
			return nil
		})
	}
}

// memory returns the resident memory of an agent in bytes.
func (s *siege) memory(a *harness.Agent) int {
	s.T.Helper()
	return int(lab.Numbers(s.T, fmt.Sprintf("/proc/%d/status", a.Proc.PID()))["VmRSS"][0]) << 10
}

// An attacker on the same network without the key cannot harm the cluster.
func TestHostileNeighbour(t *testing.T) {
	if harness.Emulated() {
		t.Skip("NOT TESTED: multicast does not work under user-mode emulation, and memory is the emulator's")
	}
	n := lab.New(t, neighbourDevice)
	s := &siege{Cluster: &harness.Cluster{T: t, Net: n}, dir: t.TempDir()}
	for i := range neighbourDevice - 1 {
		s.Agents = append(s.Agents, harness.NewAgent(t, n, i+1))
	}
	s.Form()
	s.Load = harness.StartLoad(t, s.Agents)
	s.AwaitProgress(s.Agents)
	s.listen(200)

	s.randomAndDamaged()
	s.replayed()
	s.strangers()
	s.forgedAnnouncements()
	s.flood()
	s.socket()

	s.Load.End()
	s.Check("after all attacks")
	for _, a := range s.Agents {
		a.Proc.Terminate(10 * time.Second)
	}
}

func (s *siege) randomAndDamaged() {
	random := rand.NewChaCha8([32]byte{1})
	var junk, damaged [][]byte
	for i := range 150 {
		d := make([]byte, i*23) // the last ones exceed the largest datagram
		random.Read(d)
		junk = append(junk, d)
	}
	for i, d := range s.captured[:100] {
		flipped := slices.Clone(d)
		flipped[len(d)-1-i%16] ^= 1 << (i % 8) // damages the authentication tag
		header := slices.Clone(d)
		header[1+i%12] ^= 1 << (i % 8)
		damaged = append(damaged, d[:len(d)-1], d[:i%seal.Overhead], flipped, header)
	}
	before := s.dropped("too_short", "version")
	s.attack(1, junk)
	s.counts("random datagrams", before, 100, "too_short", "version")
	s.unharmed("random datagrams")

	before = s.dropped("too_short", "auth", "replay", "no_session")
	s.attack(1, damaged)
	s.counts("damaged datagrams", before, 200, "too_short", "auth", "replay", "no_session")
	s.unharmed("damaged datagrams")
}

// replayed sends recorded datagrams again: first to all agents, and then to an agent that has just
// restarted and has no record of earlier packets.
func (s *siege) replayed() {
	before := s.dropped("replay", "no_session")
	s.attack(3, s.captured)
	s.counts("recorded datagrams", before, uint64(len(s.captured)), "replay", "no_session")
	s.unharmed("recorded datagrams")

	again := s.attack(0, s.captured)
	s.Agents[0].Proc.Kill()
	s.Agents[0].Start()
	s.AwaitProgress(s.Agents)
	again.Kill()
	s.unharmed("recorded datagrams to one that restarted")
	if st, err := s.Agents[0].Status(); err != nil || st.Traffic.Dropped["no_session"] == 0 {
		s.T.Errorf("nothing recorded was refused: %+v, %v", st.Traffic, err)
	}

	// The forged source is the address of another member, or another port of it. Answers go to the
	// real member, and no agent changes the address of a member.
	before = s.dropped("replay", "no_session")
	for _, source := range []string{"10.77.0.2:7521", "10.77.0.3:9", "192.0.2.7:7521"} {
		s.attackFrom(source, s.captured)
	}
	s.counts("recorded datagrams from forged sources", before, uint64(len(s.captured)), "replay", "no_session")
	s.unharmed("recorded datagrams from forged sources")
}

// strangers starts agents with another key, and with another cluster name.
func (s *siege) strangers() {
	seeds := "EDGERAFT_PEERS=10.77.0.1:7521,10.77.0.2:7521,10.77.0.3:7521"
	otherKey := harness.NewAgent(s.T, s.Net, neighbourDevice, seeds)
	key := otherKey.Must("keygen")
	if _, err := otherKey.CLI(key, "join"); err != nil {
		s.T.Fatal(err)
	}
	s.stranger("an agent with another key", "stranger", otherKey)

	otherName := harness.NewAgent(s.T, s.Net, neighbourDevice, seeds, "EDGERAFT_CLUSTER=other")
	ours, err := os.ReadFile(filepath.Join(s.Agents[0].Dir, "cluster.key"))
	if err != nil {
		s.T.Fatal(err)
	}
	if _, err := otherName.CLI(string(ours), "join"); err != nil {
		s.T.Fatal(err)
	}
	s.stranger("an agent of another cluster name", "other_name", otherName)
}

func (s *siege) stranger(what, code string, a *harness.Agent) {
	s.T.Helper()
	before := s.dropped("invitation", "auth")
	a.Start()
	s.counts(what, before, 3, "invitation", "auth")
	lab.Eventually(s.T, what+" is warned of", 10*time.Second, func() error {
		st, err := s.Agents[0].Status()
		if err != nil || !slices.ContainsFunc(st.Findings, func(w api.Finding) bool {
			return w.Code == code && strings.Contains(w.Text, ":7521") // the other attacks come from other ports
		}) {
			return fmt.Errorf("the findings are %+v, %v", st.Findings, err)
		}
		return nil
	})
	if st, err := a.Status(); err != nil || st.Node.State != "waiting_for_cluster" || st.Cluster.Leader != "" || len(st.Members) != 0 {
		s.T.Errorf("%s itself: %+v, %v", what, st, err)
	}
	s.unharmed(what)
	a.Proc.Terminate(10 * time.Second)
}

// forgedAnnouncements sends mDNS answers with false addresses of members, with invented members,
// and with malformed data. Meanwhile a restarted member has to find the others.
func (s *siege) forgedAnnouncements() {
	forged := [][]byte{{}, {0}, bytes.Repeat([]byte{0xff}, 1200), bytes.Repeat([]byte{0xc0, 0x0c}, 400)}
	var real []string
	for _, a := range s.Agents {
		st, err := a.Status()
		if err != nil {
			s.T.Fatal(err)
		}
		real = append(real, st.Node.ID)
	}
	here := netip.MustParseAddr(s.Net.Addr(neighbourDevice)).As4()
	say := func(id string, port uint16, text ...string) {
		forged = append(forged, announcement(id, port, here, text...))
	}
	for _, id := range real {
		say(id, agentPort, "v=1", "c=default", "id="+id)
		say(id, 0, "v=1", "c=default", "id="+id)
		say(id, 1, "v=9", "c=default", "id="+id)
		say(id, 1, strings.Repeat("x", 255), strings.Repeat("y", 255))
		say(id, 1)
	}
	const letters = "abcdefghijklmnopqrstuvwxyz234567"
	for i := range 30_000 {
		id := fmt.Sprintf("zz%c%c%caaaaaaaaaaa", letters[i%32], letters[i/32%32], letters[i/1024])
		say(id, uint16(20000+i), "v=1", "c=default", "id="+id)
	}
	memory := s.memory(s.Agents[0])
	liar := s.attack(0, forged, "224.0.0.251:5353")
	s.Agents[2].Proc.Kill()
	s.Agents[2].Start()
	s.AwaitProgress(s.Agents)
	s.unharmed("forged announcements")
	liar.Kill()
	if now := s.memory(s.Agents[0]); now > memory+floodMemory {
		s.T.Errorf("after forged announcements %s has %d bytes of memory, and had %d", s.Agents[0].Name(), now, memory)
	}
}

// announcement returns an mDNS answer (RFC 6762) for one instance of the service.
func announcement(id string, port uint16, addr [4]byte, text ...string) []byte {
	name := func(labels ...string) []byte {
		var b []byte
		for _, l := range labels {
			b = append(append(b, byte(len(l))), l...)
		}
		return append(b, 0)
	}
	service := name("_edgeraft", "_udp", "local")
	instance := name("er-"+id, "_edgeraft", "_udp", "local")
	host := name("er-"+id, "local")
	b := []byte{0, 0, 0x84, 0, 0, 0, 0, 4, 0, 0, 0, 0} // an answer with four records
	record := func(owner []byte, kind uint16, data []byte) {
		b = binary.BigEndian.AppendUint16(append(b, owner...), kind)
		b = binary.BigEndian.AppendUint16(b, 1)
		b = binary.BigEndian.AppendUint32(b, 120)
		b = append(binary.BigEndian.AppendUint16(b, uint16(len(data))), data...)
	}
	record(service, 12, instance)
	record(instance, 33, append(binary.BigEndian.AppendUint16([]byte{0, 0, 0, 0}, port), host...))
	var txt []byte
	for _, s := range text {
		txt = append(append(txt, byte(len(s))), s...)
	}
	record(instance, 16, txt)
	record(host, 1, addr[:])
	return b
}

// flood sends as many datagrams as the network accepts: noise, forged headers of real sessions, and
// recorded datagrams.
func (s *siege) flood() {
	random := rand.NewChaCha8([32]byte{2})
	var datagrams [][]byte
	for i, d := range s.captured[:200] {
		noise := make([]byte, 40+i*5)
		random.Read(noise)
		forged := slices.Clone(d)
		random.Read(forged[1:13]) // a different session in each datagram
		hello := make([]byte, 137)
		random.Read(hello)
		hello[0] = 2 // a hello of an invented device
		datagrams = append(datagrams, noise, forged, hello, d)
	}
	var memory []int
	for _, a := range s.Agents {
		memory = append(memory, s.memory(a))
	}
	before := s.dropped("version", "auth", "replay", "no_session")
	flood := s.attack(0, datagrams)
	timer := time.NewTimer(floodFor)
	defer timer.Stop()
	<-timer.C // the duration of the attack
	flood.Kill()
	s.counts("a flood", before, 1000, "version", "auth", "replay", "no_session")
	s.unharmed("a flood")
	for i, a := range s.Agents {
		if now := s.memory(a); now > memory[i]+floodMemory {
			s.T.Errorf("after a flood %s has %d bytes of memory, and had %d", a.Name(), now, memory[i])
		}
	}
}

// socket sends malformed input to the socket of one agent. The agent must continue to serve.
func (s *siege) socket() {
	a := s.Agents[0]
	path := filepath.Join(a.Dir, "s")
	memory := s.memory(a)
	for _, c := range []struct{ name, text, want string }{
		{"noise", "\x16\x03\x01\x00\xff\r\n\r\n", "400"},
		{"a bad path", "GET /v1/kv/%zz HTTP/1.1\r\nHost: x\r\n\r\n", "400"},
		{"half a body", "PUT /v1/kv/half HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\nabc", "400"},
		{"too large a body", "PUT /v1/kv/large HTTP/1.1\r\nHost: x\r\nContent-Length: 99999999999\r\n\r\nabc", "413"},
		{"too large a body in chunks", "POST /v1/propose HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n" +
			strings.Repeat("1000\r\n"+strings.Repeat("x", 0x1000)+"\r\n", 17) + "0\r\n\r\n", "413"},
		{"too large headers", "GET /v1/status HTTP/1.1\r\nHost: x\r\nX: " + strings.Repeat("x", 1<<20) + "\r\n\r\n", "431"},
		{"no such call", "GET /v1/nothing HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n", "404"},
		{"a request, then noise", "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n" + strings.Repeat("noise \x00\xff", 1000), "400"},
		{"many requests at once, then noise", strings.Repeat("GET /v1/status HTTP/1.1\r\nHost: x\r\n\r\n", 200) + "\r\n\x00\r\n\r\n", "400"},
	} {
		got := ask(s.T, path, c.text)
		last := got[max(strings.LastIndex(got, "HTTP/1.1 "), 0):]
		if status := strings.Fields(last + " nothing nothing"); status[1] != c.want {
			s.T.Errorf("%s: the last answer is %.200q, want %s", c.name, last, c.want)
		}
	}
	// The test opens more connections than the agent accepts, each with half a request. Further
	// callers wait until the agent closes the first ones.
	var half []net.Conn
	for range 300 {
		conn, err := net.Dial("unix", path)
		if err != nil {
			s.T.Fatal(err)
		}
		defer conn.Close()
		_, _ = io.WriteString(conn, "GET /v1/st") // the agent may already have refused the connection
		half = append(half, conn)
	}
	lab.Eventually(s.T, "the agent answers in spite of half-open connections", 60*time.Second, func() error {
		_, err := a.Status()
		return err
	})
	for _, conn := range half {
		conn.Close()
	}
	s.unharmed("bad input on the socket")
	if now := s.memory(a); now > memory+floodMemory {
		s.T.Errorf("after bad input on the socket %s has %d bytes of memory, and had %d", a.Name(), now, memory)
	}
	if _, err := a.CLI("", "get", "half"); err == nil {
		s.T.Error("half a value was stored")
	}
}

// ask writes text to a socket, closes the sending side, and returns all received bytes.
func ask(t *testing.T, path, text string) string {
	t.Helper()
	conn, err := net.Dial("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(30 * time.Second)); err != nil {
		t.Fatal(err)
	}
	var writing sync.WaitGroup
	defer writing.Wait()
	writing.Go(func() {
		// The agent may refuse the request and close the connection before it has read all bytes.
		_, _ = io.WriteString(conn, text)
		_ = conn.(*net.UnixConn).CloseWrite()
	})
	got, err := io.ReadAll(conn)
	if err != nil && !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("after %.60q: %v", text, err)
	}
	return string(got)
}
