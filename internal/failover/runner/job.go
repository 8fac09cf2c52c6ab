package runner

import (
	"context"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/app/lock"
)

// Job keeps the cluster informed about a command of `edgeraft once` that cannot start. Its error message
// alone would reach nobody, because few small devices deliver cron's mail.
type Job struct {
	Agent *client.Client
	Name  string
	Every time.Duration
}

// failureKey returns the key for a failure on this device.
func (j Job) failureKey(ctx context.Context) (string, error) {
	if err := lock.CheckName(j.Name); err != nil {
		return "", err
	}
	status, err := j.Agent.Status(ctx)
	return api.KeyJobFailed + j.Name + "/" + status.Node.ID, err
}

// Fail makes cause a finding, and returns it. The finding outlasts the next attempt, and expires if the
// job is not tried any more.
func (j Job) Fail(ctx context.Context, cause error) error {
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	key, err := j.failureKey(ctx)
	if err == nil {
		_, err = j.Agent.Put(ctx, key, []byte(cause.Error()), client.PutOptions{TTL: max(2*j.Every, time.Hour).String()})
	}
	if err != nil {
		return fmt.Errorf("%w\nthe cluster was not told: %s", cause, err.Error())
	}
	return cause
}

// Recover ends the finding of this device. It writes nothing if there is none. An error must not keep
// the job from running, and the next run tries again.
func (j Job) Recover(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	key, err := j.failureKey(ctx)
	if err != nil {
		return
	}
	if list, err := j.Agent.List(ctx, key, client.ListOptions{}); err == nil && len(list.Items) > 0 {
		_ = j.remove(ctx, key)
	}
}

// GiveBack lets any device start the job, after this one got the run and could not use it.
func (j Job) GiveBack(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	return j.remove(ctx, api.KeyJobRan+j.Name)
}

func (j Job) remove(ctx context.Context, key string) error {
	_, err := j.Agent.Txn(ctx, api.Txn{Then: []api.Operation{{Op: "delete", Key: key}}})
	return err
}

// untilNextRun returns what is left of a job's interval at the end of a run. The interval counts from cron's call, so
// that a run which has waited for a quorum, or for a device that then died, does not cost the next one.
func untilNextRun(every, waited, took time.Duration) time.Duration {
	return max(every-waited%every-took, time.Second)
}
