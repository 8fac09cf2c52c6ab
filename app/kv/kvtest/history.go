// Package kvtest checks the results that clients of the key/value state received. The results must
// be linearizable, even if some answers were lost. The package is for tests only.
package kvtest

import (
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"
)

// Kind is the kind of an operation.
type Kind int

// The kinds of operation. A value must not be empty, and each value must be used only once.
const (
	Get    Kind = iota
	Put         // unconditional
	Swap        // a put if the key last changed at Input.Index (0: if the key is absent)
	Delete      // sets Held if the key existed
	Kinds       // the number of kinds
)

// Input is the request of a client.
type Input struct {
	Kind  Kind
	Key   string
	Value string // Put, Swap
	Index uint64 // Swap
}

// Output is the answer to a client.
type Output struct {
	Value string // Get
	// Index is the index of the last change of the key, including this operation.
	Index uint64
	Held  bool // Swap and Delete took effect
	// Unknown means that the answer was lost. The operation may take effect at any time after the
	// call.
	Unknown bool
}

// History records the operations of all clients. Its clock counts calls and answers, so that they
// are ordered even at the same instant of virtual time. All methods may be called from any
// goroutine.
type History struct {
	mu    sync.Mutex
	clock int64
	ops   []porcupine.Operation

	watches []*Watch
}

// Call records the start of an operation and returns its time.
func (h *History) Call() int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.clock++
	return h.clock
}

// Return records the end of an operation. Do not record an operation that certainly had no effect
// and returned no data.
func (h *History) Return(client int, call int64, in Input, out Output) {
	if out.Unknown && in.Kind == Get {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.clock++
	back := h.clock
	if out.Unknown {
		back = math.MaxInt64
	}
	h.ops = append(h.ops, porcupine.Operation{ClientId: client, Input: in, Call: call, Output: out, Return: back})
}

// Len returns the number of recorded operations.
func (h *History) Len() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.ops)
}

// Check returns an error if the history is not linearizable, if a watch contradicts it, or if the
// check takes longer than a minute.
func (h *History) Check() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch porcupine.CheckOperationsTimeout(model, h.ops, time.Minute) {
	case porcupine.Ok:
		return h.checkWatches()
	case porcupine.Unknown:
		return fmt.Errorf("whether %d operations are linearizable cannot be told within a minute", len(h.ops))
	}
	return fmt.Errorf("%d operations are not linearizable: %s", len(h.ops), h.culprit())
}

// culprit returns all operations of the first key that is not linearizable on its own.
func (h *History) culprit() string {
	for _, ops := range model.Partition(h.ops) {
		if porcupine.CheckOperationsTimeout(model, ops, time.Minute) == porcupine.Ok {
			continue
		}
		text := ""
		for _, op := range ops {
			text += fmt.Sprintf("\n%d to %d, client %d: %s", op.Call, op.Return, op.ClientId, model.DescribeOperation(op.Input, op.Output))
		}
		return text
	}
	return "only together"
}
