// Package silence keeps the packets of a fenced program off the network.
//
// A kill does not do that. The kernel keeps the sockets of a dead process, and sends what they still hold as
// soon as the network is back. The peer then gets messages of the old copy after those of the new one.
//
// ResetAtClose makes the kernel discard that data. It needs Linux 5.6, and the right to trace the processes.
// A Gate drops all packets of a control group after a time, also if no process of edgeraft is left to act.
// It needs Linux 5.8, cgroup v2 and root.
package silence
