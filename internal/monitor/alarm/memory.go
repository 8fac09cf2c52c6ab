package alarm

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"github.com/edgeraft/edgeraft/internal/sys/smallfile"
)

const (
	memoryFormat   = 2
	maxMemoryBytes = 4 << 20
)

// memory is the file with the ledgers. Without it, a restart repeats the open alarms, and loses the messages that wait.
type memory struct {
	path   string
	stored []byte // its content, as far as it is known
}

type ledgers struct {
	Shared ledger `json:"shared,omitzero"`
	Own    ledger `json:"own,omitzero"`
}

type memoryFile struct {
	Format int `json:"format"`
	ledgers
	// Announced has the open alarms of both ledgers in format 1.
	Announced []announced `json:"announced,omitempty"`
}

func encodeMemory(all ledgers) []byte {
	text, _ := json.Marshal(memoryFile{Format: memoryFormat, ledgers: all}) // it has only texts and numbers
	return text
}

func (m *memory) load() (ledgers, error) {
	m.stored = encodeMemory(ledgers{})
	text, err := smallfile.Read(m.path, maxMemoryBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return ledgers{}, nil
	}
	if err != nil {
		return ledgers{}, err
	}
	m.stored = text
	var file memoryFile
	err = json.Unmarshal(text, &file)
	isKnown := file.Format == 1 || file.Format == memoryFormat
	if err != nil || !isKnown {
		return ledgers{}, fmt.Errorf("%s is damaged, or belongs to a later release", m.path)
	}
	return file.converted(), nil
}

// converted moves the alarms of format 1 into the ledgers. Those of release 0.5 name no cause, so no finding can continue
// them. They end at once, and a problem that lasts gets a new alarm after that.
func (f memoryFile) converted() ledgers {
	for _, x := range f.Announced {
		to := &f.Shared
		if x.Alone {
			to = &f.Own
		}
		if len(x.Covers) == 0 {
			to.Waiting = append(to.Waiting, x.over())
		} else {
			to.Open = append(to.Open, x)
		}
	}
	return f.ledgers
}

// store writes only after a change, or after a failure.
func (m *memory) store(all ledgers) error {
	text := encodeMemory(all)
	if bytes.Equal(text, m.stored) {
		return nil
	}
	if err := smallfile.Replace(m.path, text); err != nil {
		return err
	}
	m.stored = text
	return nil
}
