package queue

import (
	"fmt"
	"testing"
	"time"

	"github.com/edgeraft/edgeraft/bench/agents"
	"github.com/edgeraft/edgeraft/integration/lab"
)

const (
	singleRounds   = 3
	singleReadings = 50 // in each round
	// A round of jobs is as long as the queue has room for.
	batchRounds   = 2
	batchCommands = 50_000
)

// rate adds up the rounds of one measurement.
type rate struct {
	readings int
	took     time.Duration
}

func (r *rate) add(readings int, do func()) {
	began := time.Now()
	do()
	r.took += time.Since(began)
	r.readings += readings
}

func (r rate) perSecond() float64 { return float64(r.readings) / r.took.Seconds() }

func (r rate) String() string { return fmt.Sprintf("%.0f", r.perSecond()) }

// speeds has the rates of one way to send and take readings.
type speeds struct{ commands, puts, worker rate }

func measureSpeed(b *testing.B) {
	present := foundOnSlowCards(b, agents.New(b, nil, devices))

	var single, lines, python speeds
	for range singleRounds {
		single.addSingleRound(present)
	}
	for range batchRounds {
		lines.addBatchRound(present, present.proposeLines(), present.putLines(), present.batchWorker())
		python.addBatchRound(present, present.python("propose", pythonBatch), present.python("put", pythonBatch), present.python("work", workerBatch))
	}
	present.checkLeader()
	rival := startNATSOnSlowCards(b)

	printHead("readings a second, with a flush of "+flushTime.String(), "commands", "jobs put", "jobs done by one worker")
	printSpeeds("edgeraft, single calls", single)
	printSpeeds(fmt.Sprintf("edgeraft, `--lines` and `--batch %d`", workerBatch), lines)
	printSpeeds(fmt.Sprintf("edgeraft from Python, batches of %d and `batches(%d)`", pythonBatch, workerBatch), python)
	printSpeeds(rival.name+", single calls", rival.singleSpeeds())
	printSpeeds(fmt.Sprintf("%s, asynchronous publishing and fetches of %d", rival.name, workerBatch), rival.batchSpeeds())
	printRow(rival.name+", a stream that keeps its messages, one acknowledgement for each fetch", "", "", rival.readerSpeed().String())
}

func (s *speeds) addSingleRound(at *sensor) {
	finish := at.watchCommands()
	s.commands.add(singleReadings, func() { repeat(singleReadings, at.proposeOne) })
	finish()
	s.puts.add(singleReadings, func() { repeat(singleReadings, at.putOne) })
	s.worker.add(singleReadings, at.workSingly)
}

// addBatchRound includes the start of each program in its time.
func (s *speeds) addBatchRound(at *sensor, propose, put, worker lab.Command) {
	finish := at.watchCommands()
	s.commands.add(batchCommands, func() { at.feed(propose, at.commands, times(batchCommands)) })
	finish()
	s.puts.add(mostWaiting, func() { at.feed(put, at.jobs, times(mostWaiting)) })
	s.worker.add(mostWaiting, func() { at.startBatchWorker(worker)() })
}

func repeat(n int, do func()) {
	for range n {
		do()
	}
}

func printSpeeds(title string, s speeds) {
	printRow(title, s.commands.String(), s.puts.String(), s.worker.String())
}
