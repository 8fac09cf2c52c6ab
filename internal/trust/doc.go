// Package trust keeps the invitation of the cluster, and the devices that were removed as stolen.
//
// A stolen device is shut out beside the Raft log, because the thief may lead or hold the majority. Every
// member keeps the invitation and the blocked devices in a file, and sends them to each member with which it
// begins a session. Two such states merge to the same result in any order.
//
// The key file tells a new device which cluster to join. On a member it is only a copy, which the Keeper
// writes and never believes: scripts and images put old keys there. Only Block and Rotate replace the
// invitation on request.
//
// A Keeper does this for one running device. Package seal enforces the result in its handshake.
package trust
