package control

import (
	"context"

	"github.com/edgeraft/edgeraft/app/api"
)

// Agent has the calls of client.Client that the commands need.
type Agent interface {
	Observer
	Changer
}

// Observer asks the cluster.
type Observer interface {
	Status(ctx context.Context) (api.Status, error)
	Members(ctx context.Context) (api.Members, error)
	Locks(ctx context.Context) (api.Locks, error)
	Service(ctx context.Context, name, after string) (api.ServiceOrder, error)
	Data(ctx context.Context, name, after string) (api.DataSet, error)
	CallProgram(ctx context.Context, name, topic, to string, request []byte) ([]byte, error)
}

// Changer changes the cluster.
type Changer interface {
	DefineService(ctx context.Context, spec api.ServiceSpec) error
	MoveLock(ctx context.Context, name, to string) (api.Lock, error)
	UnpinLock(ctx context.Context, name string, pin uint64, force bool) error
	Drain(ctx context.Context, id string, drained bool) error
}
