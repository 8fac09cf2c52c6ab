// Package crowd measures whether greedy programs can stop the others. bench/crowd.sh runs it.
//
// Three agents run on the loopback interface, and store 100,000 values of 4 bytes. The founder has a control
// group with 256 MiB and half a core, and serves all of these at once:
//
//   - 100 watches with current=true that read. Each has one attempt to get the keys, and then follows the changes.
//   - 100 such watches that never read. Each connects again when the agent drops it.
//   - 32 callers that list keys without a pause, on a grant whose two prefixes enclose the 100,000 keys.
//   - One `edgeraft lock`.
//   - 20 puts a second, which change the watched keys.
//
// The run fails unless the agent stays below 100 MiB, the lock is kept, every reading watch gets its keys, and
// every put succeeds.
package crowd
