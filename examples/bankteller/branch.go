package main

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/boltlog"
	"github.com/edgeraft/edgeraft/comms"
	"github.com/edgeraft/edgeraft/examples/bankteller/teller"
	"github.com/edgeraft/edgeraft/raft"
	"github.com/edgeraft/edgeraft/raft/server"
	"github.com/edgeraft/edgeraft/udpcomms"
)

// branch is one device of the bank: an agent made of ready parts, with an App
// of our own.
type branch struct {
	name   string
	id     raft.NodeID
	bank   *teller.Bank
	db     *boltlog.Log
	port   int
	comms  *comms.Comms
	server *server.Server
	stop   context.CancelFunc
	ended  chan error
}

func openBranch(ctx context.Context, dir, name string, key string) (*branch, error) {
	db, opened, err := boltlog.Open(filepath.Join(dir, name), boltlog.Options{ClusterName: "bank"})
	if err != nil {
		return nil, err
	}
	b := &branch{name: name, id: opened.Identity.ID, bank: teller.New(), db: db, ended: make(chan error, 1)}
	if b.comms, b.port, err = connect(opened.Identity, key); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	b.server, err = server.New(server.Config{
		Core: raft.Config{ID: b.id, Boot: opened.Identity.Boot, ElectionTicks: 30, HeartbeatTicks: 10},
		Tick: 10 * time.Millisecond, Name: name,
	}, server.Parts{Comms: b.comms, Log: db, App: envelope.New(b.bank)}, opened.Stored)
	if err != nil {
		return nil, errors.Join(err, b.comms.Close(), db.Close())
	}
	ctx, b.stop = context.WithCancel(ctx)
	go func() { b.ended <- b.server.Run(ctx) }()
	return b, nil
}

// connect opens the network of a device: one link, which is UDP on this machine.
func connect(id boltlog.Identity, key string) (c *comms.Comms, port int, err error) {
	link, err := udpcomms.Listen("127.0.0.1:0")
	if err != nil {
		return nil, 0, err
	}
	c, err = comms.New(comms.Config{
		Key: id.Key, Boot: id.Boot, Cluster: "bank", Invitation: key, Links: []comms.Link{link}, AnswerTimeout: 100 * time.Millisecond,
	})
	if err != nil {
		return nil, 0, errors.Join(err, link.Close())
	}
	return c, link.Port(), nil
}

// close ends the device: first the server, then the parts that it uses.
func (b *branch) close() error {
	b.stop()
	return errors.Join(<-b.ended, b.comms.Close(), b.db.Close())
}
