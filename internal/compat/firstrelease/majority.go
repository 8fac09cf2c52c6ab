package firstrelease

import (
	"errors"
	"fmt"

	"github.com/edgeraft/edgeraft/raft"
)

// ErrNoMajority means that other voters may have acknowledged writes that the given logs lack.
var ErrNoMajority = errors.New("the logs are not those of a quorum")

// Cluster returns the ID of the cluster, which is zero if the device had none.
func (l *Log) Cluster() raft.ClusterID { return l.stored.State.Cluster }

// End returns the position of the last entry.
func (l *Log) End() raft.Holding { return l.stored.Holding() }

// Config returns the newest configuration.
func (l *Log) Config() *raft.Configuration { return l.stored.Config() }

// Newest returns the log that would win an election among the given ones, whose agents must have
// stopped. It has every acknowledged write (Leader Completeness, thesis §3.6.1). With
// ErrNoMajority the newest log is returned too, without that guarantee.
func Newest(logs ...*Log) (*Log, error) {
	newest := &Log{}
	given := map[raft.NodeID]bool{}
	for _, l := range logs {
		if l.Cluster() != logs[0].Cluster() {
			return nil, fmt.Errorf("the logs belong to different clusters: %v and %v", logs[0].Cluster(), l.Cluster())
		}
		given[l.Device] = true
		if l.End().Beyond(newest.End()) {
			newest = l
		}
	}
	if newest.End().Index == 0 {
		return nil, errors.New("there is no log with data of release 0.1")
	}
	config := newest.Config()
	var missing []string
	for _, m := range config.Members {
		if m.Role == raft.Voter && !given[m.ID] {
			missing = append(missing, m.Name)
		}
	}
	if needed := config.Quorum() - (config.Voters() - len(missing)); needed > 0 {
		return newest, fmt.Errorf("%w: add the log of %d of the devices %q", ErrNoMajority, needed, missing)
	}
	return newest, nil
}
