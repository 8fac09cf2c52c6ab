package app

import (
	"context"
	"time"

	"github.com/edgeraft/edgeraft/app/envelope"
	"github.com/edgeraft/edgeraft/internal/sys/clock"
)

// pieceRetry is the wait before a refused command is proposed again.
const pieceRetry = 100 * time.Millisecond

// repeat calls propose until it succeeds, until the function again returns false for its error, or until ctx ends.
func repeat(ctx context.Context, again func(error) bool, propose func() (envelope.Result, error)) (envelope.Result, error) {
	for {
		applied, err := propose()
		if err == nil {
			return applied, nil
		}
		if !again(err) || !clock.Sleep(ctx, pieceRetry) {
			return applied, err
		}
	}
}
