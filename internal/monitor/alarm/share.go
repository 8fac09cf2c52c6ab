package alarm

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
)

// shareTimeout limits the wait for the other members. One that does not answer must not hold back an alarm. It is longer than
// a leader stays one without a quorum.
const shareTimeout = 5 * time.Second

// Call passes a request to Notifier.Serve on the member with an ID, and returns the answer.
type Call func(ctx context.Context, member string, request []byte) ([]byte, error)

// offer is the request of a leader. The answer is the member's ledger if that is newer, and otherwise an empty ledger.
type offer struct {
	Cluster string `json:"cluster"`
	Ledger  ledger `json:"ledger"`
}

// Serve answers the Call of a leader.
func (n *Notifier) Serve(ctx context.Context, request []byte) ([]byte, error) {
	var o offer
	if err := json.Unmarshal(request, &o); err != nil {
		return nil, fmt.Errorf("read the leader's alarms: %w", err)
	}
	var newer ledger
	n.change(func(d *dispatcher) {
		d.adopt(o.Ledger, o.Cluster, time.Now())
		if d.shared.Version.newerThan(o.Ledger.Version, o.Cluster) {
			newer = d.shared.clone()
		}
	})
	n.save(ctx)
	return json.Marshal(newer)
}

// share gives a leader's ledger to the running members that lack it, and takes a newer one from them. A new leader asks all
// members, because it does not know yet which of them run.
func (n *Notifier) share(ctx context.Context) {
	n.mu.Lock()
	status := n.dispatcher.status
	term := n.dispatcher.term()
	leads := n.dispatcher.leads()
	isNew := !n.dispatcher.keepsLedger()
	o := offer{status.Cluster.ID, n.dispatcher.shared.clone()}
	n.mu.Unlock()
	if !leads {
		return
	}
	var lacking []string
	for _, m := range status.Members {
		runs := m.State == api.MemberAlive
		if isNew || !runs {
			delete(n.given, m.ID)
		}
		given, known := n.given[m.ID]
		has := m.ID == status.Node.ID || (known && given == o.Ledger.Version)
		if !has && (isNew || runs) {
			lacking = append(lacking, m.ID)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, health.PaceOf(status).Stretch(shareTimeout))
	defer cancel()
	n.offerToAll(ctx, lacking, o)
	if isNew {
		n.change(func(d *dispatcher) { d.gathered = term })
	}
}

func (n *Notifier) offerToAll(ctx context.Context, members []string, o offer) {
	failures := make([]error, len(members))
	var calls sync.WaitGroup
	for i, member := range members {
		calls.Go(func() { failures[i] = n.offerTo(ctx, member, o) })
	}
	calls.Wait()
	for i, member := range members {
		if failures[i] != nil { // the next status tries again
			n.log.Debug("a device has not taken the list of alarms", "device", member, "error", failures[i])
			continue
		}
		n.given[member] = o.Ledger.Version
	}
}

func (n *Notifier) offerTo(ctx context.Context, member string, o offer) error {
	request, err := json.Marshal(o)
	if err != nil {
		return err
	}
	answer, err := n.call(ctx, member, request)
	if err != nil {
		return err
	}
	var newer ledger
	if err := json.Unmarshal(answer, &newer); err != nil {
		return fmt.Errorf("read the answer: %w", err)
	}
	n.change(func(d *dispatcher) { d.adopt(newer, o.Cluster, time.Now()) })
	return nil
}
