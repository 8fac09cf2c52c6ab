package app

import (
	"context"
	"net/http"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/kv"
	"github.com/edgeraft/edgeraft/app/lock"
)

// indexingNode is a Node that may have readers which tell commands apart by their indexes. The commands of a batch
// share one index.
type indexingNode interface {
	// NeedsIndexPerCommand names such a reader, or returns "".
	NeedsIndexPerCommand() string
}

// maxBatchBody returns the size of the largest batch in JSON, where an escaped byte takes up to 6 bytes.
func (s *Server) maxBatchBody() int { return 6*s.MaxValueBytes + 64*api.MaxBatch }

// valuesOf returns the checked values of a batch. A batch of one value has the same size limit as a call without a
// batch.
func valuesOf(batch api.Batch, maxValueBytes int) ([][]byte, error) {
	if len(batch.Values) == 0 {
		return nil, badRequest(`the batch has no values; give for example {"values":[{"value":"a"},{"value":"b"}]}`)
	}
	if len(batch.Values) > api.MaxBatch {
		return nil, tooLarge("the batch has %d values and may have %d", len(batch.Values), api.MaxBatch)
	}
	values := make([][]byte, len(batch.Values))
	for i, v := range batch.Values {
		var err error
		if values[i], err = v.Data(); err != nil {
			return nil, badRequest("values[%d]: %v", i, err)
		}
	}
	size := kv.BatchBytes(values)
	if len(values) == 1 && size > maxValueBytes {
		return nil, tooLarge("the value has %d bytes and may have %d", size, maxValueBytes)
	}
	if limit := min(maxValueBytes, kv.MaxBatchBytes); len(values) > 1 && size > limit {
		return nil, tooLarge("the values of the batch have %d bytes together and may have %d", size, limit)
	}
	return values, nil
}

func tooLarge(format string, args ...any) error {
	return fail(http.StatusRequestEntityTooLarge, api.CodeTooLarge, format, args...)
}

func (s *Server) proposeBatch(ctx context.Context, req *request, batch api.Batch) (any, error) {
	commands, err := valuesOf(batch, s.MaxValueBytes)
	if err != nil {
		return nil, err
	}
	// A single command needs neither the format nor the level of batches.
	if len(commands) == 1 {
		return s.proposeCommand(ctx, req, commands[0])
	}
	if node, ok := s.Node.(indexingNode); ok && node.NeedsIndexPerCommand() != "" {
		return nil, tooLarge("a batch may have only one command here, because %s needs an index for each", node.NeedsIndexPerCommand())
	}
	if err := s.cluster.needLevel(ctx, lock.LevelBatches); err != nil {
		return nil, err
	}
	applied, err := s.commitCommands(ctx, req, kv.Batch(commands))
	if err != nil {
		return nil, err
	}
	return appliedAt(req, applied), nil
}
