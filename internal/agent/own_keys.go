package agent

import (
	"context"
	"fmt"
	"time"

	"github.com/edgeraft/edgeraft/app/envelope"
)

// changeKeyTimeout limits the write of a key of the agent, which fails without a quorum.
const changeKeyTimeout = 3 * time.Second

// changeKey commits a command of package kv on one of the agent's own keys. err is the error of the
// command's constructor.
func (a *agent) changeKey(ctx context.Context, command []byte, err error) error {
	if err == nil {
		command, err = envelope.Command("", 0, command)
	}
	if err != nil {
		return fmt.Errorf("change a key of the agent: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, changeKeyTimeout)
	defer cancel()
	_, err = a.Propose(ctx, command)
	return err
}
