package agentsim

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/app/client"
)

// commandsJudge has the batches of commands that were proposed, and what watches have shown of them.
type commandsJudge struct {
	mu      sync.Mutex
	batches map[string][]string // by their first command
	indexes map[string]uint64   // the same, for those that are known to be committed
	refused []string            // the first commands of those that a subscription has refused
	watches []commandWatch
}

// commandWatch has the commands that a watch has shown for the indexes from first to last.
type commandWatch struct {
	first, last uint64
	shown       map[uint64][]string
}

// commandName returns a command without its padding.
func commandName(command string) string { return strings.TrimRight(command, " ") }

func (j *commandsJudge) newBatch(size, padding int) (commands [][]byte) {
	j.mu.Lock()
	defer j.mu.Unlock()
	var texts []string
	for i := range size {
		texts = append(texts, fmt.Sprint("command", len(j.batches), ".", i))
		commands = append(commands, []byte(texts[i]+strings.Repeat(" ", padding)))
	}
	j.batches[texts[0]] = texts
	return commands
}

// committed notes the index of a batch.
func (j *commandsJudge) committed(first string, index uint64) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if known := j.indexes[first]; known != 0 && known != index {
		return fmt.Errorf("%s has the indexes %d and %d", first, known, index)
	}
	j.indexes[first] = index
	return nil
}

func (j *commandsJudge) refuse(first string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.refused = append(j.refused, first)
}

// check demands that each watch has shown each batch of its range whole, in order, and once. Nobody may have seen a
// refused batch.
func (j *commandsJudge) check() error {
	for _, w := range j.watches {
		for index, shown := range w.shown {
			if err := j.committed(shown[0], index); err != nil {
				return err
			}
		}
	}
	for _, first := range j.refused {
		if index := j.indexes[first]; index != 0 {
			return fmt.Errorf("%s was refused, and has the index %d", first, index)
		}
	}
	for first, index := range j.indexes {
		for _, w := range j.watches {
			if w.first <= index && index <= w.last && !slices.Equal(w.shown[index], j.batches[first]) {
				return fmt.Errorf("index %d has %v, and a watch has shown %v", index, j.batches[first], w.shown[index])
			}
		}
	}
	return nil
}

func (p *program) proposeBatch() {
	_ = p.propose(p.w.commands.newBatch(oneOf(p.dice, 1, 3, 40), 0))
}

func (p *program) propose(commands [][]byte) error {
	first := commandName(string(commands[0]))
	var applied api.Applied
	err := p.call(fmt.Sprintf("proposes %d from %s", len(commands), first), func(ctx context.Context) (any, error) {
		err := p.client.Retry(ctx, client.Key{}, func(ctx context.Context, keyed *client.Client) (err error) {
			applied, err = keyed.ProposeBatch(ctx, commands)
			return err
		})
		return applied.Index, err
	})
	if client.Code(err) == api.CodeQueueFull {
		p.w.count("judged: refused commands")
		p.w.commands.refuse(first)
	}
	if err != nil {
		return err
	}
	if err := p.w.commands.committed(first, applied.Index); err != nil {
		p.w.violate("%v", err)
	}
	return nil
}

// followCommands resumes after each interruption, also after a power cut.
func (p *program) followCommands() {
	ctx, cancel := context.WithTimeout(p.busy, p.dice.upTo(p.w.stretch(10*time.Second)))
	defer cancel()
	w := commandWatch{shown: map[uint64][]string{}}
	err := p.client.Follow(ctx, client.WatchOptions{Commands: true}, client.Reconnect{}, func(e api.Event) error {
		if w.first == 0 {
			w.first = e.Index
		}
		w.last = e.Index
		w.shown[e.Index] = append(w.shown[e.Index], *e.Value)
		p.w.count("judged: commands of watches")
		return nil
	})
	p.w.note("%s/%d has followed the commands from %d to %d: %v", p.name, p.id, w.first, w.last, err)
	p.w.commands.mu.Lock()
	defer p.w.commands.mu.Unlock()
	p.w.commands.watches = append(p.w.commands.watches, w)
}
