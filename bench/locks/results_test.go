package locks

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/edgeraft/edgeraft/integration/runs"
)

// result is the result of one fault. The file of results has one line of JSON for each fault.
type result struct {
	TTL    time.Duration `json:"ttl_ns"`
	Seed   uint64        `json:"seed"`
	Number int           `json:"number"` // the number of the fault in the sequence of the seed
	Fault  string        `json:"fault"`
	Holder bool          `json:"holder"` // the fault affected the device that ran the program
	Lasted time.Duration `json:"lasted_ns"`
	// Overlaps is the number of pairs of copies that ran at the same time. Overlap is the longest
	// such time.
	Overlaps int           `json:"overlaps"`
	Overlap  time.Duration `json:"overlap_ns"`
	// Endless means that the test had to restart a device.
	Endless bool `json:"endless"`
	// Gap is the longest time without any copy.
	Gap time.Duration `json:"gap_ns"`
	// Needless means that the copy ended after a harmless fault.
	Needless bool `json:"needless"`
	// Watched is the time from the fault until the cluster was calm. A copy ran for Served of it.
	Watched time.Duration `json:"watched_ns"`
	Served  time.Duration `json:"served_ns"`
}

// results has the results of earlier runs and of this run.
type results struct {
	mu   sync.Mutex
	file *os.File
	all  []result
}

// openResults reads the results of earlier runs. New results are appended to the file.
func openResults(name string) (*results, error) {
	r := &results{}
	old, err := os.Open(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if err == nil {
		defer old.Close()
		for lines := bufio.NewScanner(old); lines.Scan(); {
			var one result
			if err := json.Unmarshal(lines.Bytes(), &one); err != nil {
				return nil, fmt.Errorf("%s has a line that is no result: %w", name, err)
			}
			r.all = append(r.all, one)
		}
	}
	r.file, err = os.OpenFile(name, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	return r, err
}

func (r *results) add(one result) error {
	line, err := json.Marshal(one)
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.all = append(r.all, one)
	_, err = r.file.Write(append(line, '\n'))
	return err
}

// done returns the number of faults of a sequence that have a result.
func (r *results) done(ttl time.Duration, seed uint64) (n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, one := range r.all {
		if one.TTL == ttl && one.Seed == seed {
			n = max(n, one.Number+1)
		}
	}
	return n
}

// summary has the totals of some faults.
type summary struct {
	faults, overlaps, endless int // overlaps: the number of faults with an overlap
	needless                  int
	watched, served           time.Duration
	overlap, gap              time.Duration
}

func (s *summary) add(one result) {
	s.faults++
	s.watched += one.Watched
	s.served += one.Served
	if one.Needless {
		s.needless++
	}
	if one.Overlaps > 0 {
		s.overlaps++
	}
	if one.Overlaps > 0 && one.Endless {
		s.endless++
	}
	s.overlap, s.gap = max(s.overlap, one.Overlap), max(s.gap, one.Gap)
}

// table has a row for each kind of fault, and one for all.
func (r *results) table(ttl time.Duration) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var b strings.Builder
	row := func(name string, includes func(result) bool) {
		var s summary
		for _, one := range r.all {
			if one.TTL == ttl && includes(one) {
				s.add(one)
			}
		}
		fmt.Fprintf(&b, "| %s | %d | %d | %d | %.1f s | %.1f s | %d | %.1f %% |\n", name, s.faults, s.overlaps, s.endless,
			s.overlap.Seconds(), s.gap.Seconds(), s.needless, 100*float64(s.served)/float64(max(s.watched, 1)))
	}
	fmt.Fprintf(&b, "TTL %v\n| fault | count | overlaps | endless ones | longest overlap | longest gap | needless stops | time served |\n", ttl)
	for _, k := range kinds {
		row(k.name, func(one result) bool { return one.Fault == k.name })
	}
	row("all", func(result) bool { return true })
	return b.String()
}

// served returns for how long at least one copy existed between two times. all is in order of the starts.
func served(all []runs.Run, from, to time.Duration) (sum time.Duration) {
	for _, r := range all {
		end := min(r.Last(), to)
		sum += max(end-max(r.First(), from), 0)
		from = max(from, end)
	}
	return sum
}

// keepLogs writes the runs and the logs of all processes around a fault to a file beside the
// results.
func (c *cluster) keepLogs(r result, all []runs.Run) {
	c.t.Helper()
	if *output == "" {
		return
	}
	name := fmt.Sprintf("%s.%d-%d.log", *output, r.Seed, r.Number)
	var b strings.Builder
	fmt.Fprintf(&b, "%+v\n", r)
	for _, one := range all[max(len(all)-8, 0):] {
		fmt.Fprintf(&b, "%+v\n", one)
	}
	for _, d := range c.devices {
		b.WriteString(d.logs())
	}
	if err := os.WriteFile(name, []byte(b.String()), 0o600); err != nil {
		c.t.Error(err)
	}
}
