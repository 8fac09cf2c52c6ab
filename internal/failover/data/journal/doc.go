// Package journal is the redo log of a standby: the versions that its folders do not have yet.
//
// The file is a sequence of frames, as are the hashes and the packs. A frame has a checksum (4 bytes), the length
// of its body (4), its kind (1) and the body. A version is some batches of operations and a commit.
//
// Invariants:
//
//  1. A version whose Commit has returned survives a power cut. A commit is padded to the end of its block, so
//     that no later write can tear it.
//  2. Replay yields whole versions only, in order.
//  3. Damage is not mistaken for a torn write. An empty frame, the seal, follows each commit once that is durable,
//     so an invalid frame before a seal is ErrDamaged.
//  4. No frame from before a Reset is valid after it, because each checksum covers a salt.
package journal
