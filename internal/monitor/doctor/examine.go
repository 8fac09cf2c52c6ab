package doctor

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/discovery"
	"github.com/edgeraft/edgeraft/mqttcomms"
	"github.com/edgeraft/edgeraft/raft"
)

// host is the directory that stands for /. Tests use another one.
type host string

func (h host) path(name string) string { return filepath.Join(string(h), name) }

// read returns the text of a file of the kernel without surrounding space.
func (h host) read(name string) (string, error) {
	b, err := os.ReadFile(h.path(name))
	return strings.TrimSpace(string(b)), err
}

// Limit bounds the whole examination, however stuck disk and network are.
const Limit = 15 * time.Second

// grace is the time between the end of the checks and the end of the examination.
const grace = 300 * time.Millisecond

// section is a group of checks. All sections run at the same time.
type section struct {
	group, check string
	run          func(context.Context) []Finding
	// late and text are the finding of a section that does not end in time.
	late Level
	text string
}

// Examine makes all checks. It returns when ctx ends at the latest, with the findings
// until then. A check that hangs in the kernel is left behind.
func Examine(ctx context.Context, s Subject) []Finding {
	s.Agent.Group = groupAgent
	s.Agent.Check = "agent"
	return slices.Concat(judgeSettings(s), []Finding{s.Agent}, gather(ctx, sections("/", s)))
}

// gather runs all sections at once, and returns their findings in their order.
func gather(ctx context.Context, all []section) []Finding {
	within := ctx
	if end, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		within, cancel = context.WithDeadline(ctx, end.Add(-grace))
		defer cancel()
	}
	results := make([]chan []Finding, len(all))
	for i, x := range all {
		results[i] = make(chan []Finding, 1) // buffered: a late section does not block
		go func() { results[i] <- x.run(within) }()
	}
	var out []Finding
	for i, x := range all {
		var findings []Finding
		select {
		case findings = <-results[i]:
		case <-ctx.Done():
			select { // a result that is there already counts
			case findings = <-results[i]:
			default:
				findings = []Finding{found(x.group, x.check, x.late, "%s", x.text).typing("dmesg | tail")}
			}
		}
		out = append(out, findings...)
	}
	return out
}

// sections returns all checks in the order of the report.
func sections(h host, s Subject) []section {
	return []section{
		{groupFiles, "files", func(context.Context) []Finding { return files(s) }, Error, "looking at the files did not end in time: the disk does not answer"},
		{groupFiles, "on_alarm", func(context.Context) []Finding { return alarmProgram(s) }, Error, "looking at the program did not end in time"},
		{groupStorage, "file system", func(context.Context) []Finding { return h.storage(s) }, Error, "looking at the file system did not end in time: the disk does not answer"},
		{groupStorage, checkSpeed, func(context.Context) []Finding { return speed(s.DataDir) }, Error, "not one synced write came back in time: the disk is stuck"},
		{groupNetwork, checkMulticast, func(ctx context.Context) []Finding { return multicast(ctx, s) }, Note, "asking by multicast did not end in time"},
		{groupNetwork, "members", func(ctx context.Context) []Finding { return reach(ctx, s) }, Note, "asking the other devices did not end in time"},
		{groupNetwork, checkPeers, func(ctx context.Context) []Finding { return peers(ctx, s) }, Warning, "trying the configured peers did not end in time"},
		{groupBroker, "broker", func(ctx context.Context) []Finding { return brokers(ctx, s) }, Error, "the brokers did not answer in time"},
		{groupBroker, "home_assistant", func(ctx context.Context) []Finding { return logIn(ctx, s, "home_assistant", s.HomeAssistant) }, Error, "the broker did not answer in time"},
		{groupBroker, "bridge.broker", func(ctx context.Context) []Finding { return logIn(ctx, s, "bridge.broker", s.Bridge) }, Error, "the broker did not answer in time"},
		{groupMachine, "power", func(context.Context) []Finding { return append(h.power(), h.watchdog(s.Status)...) }, Note, "looking at the power supply did not end in time"},
		{groupMachine, checkSilence, func(context.Context) []Finding { return fencedPrograms(s) }, Note, "asking the kernel did not end in time"},
	}
}

// multicast searches for devices on all interfaces.
func multicast(ctx context.Context, s Subject) []Finding {
	if s.UDP == "" {
		return nil
	}
	if !s.Multicast {
		return []Finding{found(groupNetwork, checkMulticast, OK, "it is not wanted (discovery is off)")}
	}
	q := discovery.Question{Cluster: s.Cluster, Interfaces: s.Interfaces}
	if s.Status != nil {
		q.Self = raft.NodeID(s.Status.Node.ID)
	}
	heard, err := discovery.Ask(ctx, q)
	if err != nil {
		return []Finding{found(groupNetwork, checkMulticast, Note, "%v", err)}
	}
	return judgeMulticast(heard, s.Status)
}

// brokers tests all brokers.
func brokers(ctx context.Context, s Subject) []Finding {
	if !s.MQTT {
		return unusedBrokers(s)
	}
	s.asOwner = lookAt(s.DataDir).uid == os.Geteuid()
	out := ownCertificate(s)
	for _, x := range mqttcomms.Examine(ctx, s.Brokers, s.Cluster) {
		out = append(out, judgeBroker(x, s, time.Now())...)
	}
	return out
}
