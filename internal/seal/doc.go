// Package seal encrypts the packets between devices. It also decides which devices may send
// packets to this one.
//
// # Keys
//
// Every device has a key pair (package identity). Its ID is a hash of the public key, so
// the replicated configuration, which lists the IDs of the members, also says which keys
// belong to them. A device accepts the packets of members, and of devices that hold the
// invitation (Key). Trust stores the members and the invitation for all links of a device.
//
// # Session
//
// Two devices that know each other's public key make a session by the handshake
// Noise_KK_25519_ChaChaPoly_SHA256 (Noise Protocol Framework, revision 34). Its keys are
// replaced after about one hour and forgotten after two hours at most, so a stolen key
// pair does not decrypt older recordings. A packet without a session waits until the
// handshake is complete, which takes one and a half round trips.
//
// A device that does not know the public key of the other device sends an introduction,
// which proves knowledge of the invitation. The answer is also an introduction. A member is
// accepted by its ID alone, so members need not have the newest invitation.
//
// # Packets
//
//	data          kind 1, index of the receiver's session (4), counter (8), ciphertext, tag (16)
//	hello         kind 2, sender (10), receiver (10), boot (8), run (8), number (4),
//	              index of the sender's session (4), public key (32), Noise message 1 (48), MAC (16)
//	answer        kind 3, index of the receiver's session (4), of the sender's (4), Noise message 2 (32 + 24 + 16), MAC (16)
//	introduction  kind 4, key ID (4), flags (1), receiver (10), public key (32), MAC (16), zeros,
//	              proof for a twin (32; see twin.go) or zeros
//	lost          kind 5, the first 12 bytes of a data packet without their kind
//
// Numbers are big-endian. The receiver 0 stands for all devices. A Sealer drops packets of
// other kinds.
//
// # Strangers
//
// The MACs of a hello and its answer are made with the shared secret of the two static key
// pairs, which both devices store. So a forged packet costs one hash and no computation on
// the curve. No answer to an unproved sender is longer than the packet that caused it:
// introductions are as long as a hello. A Sealer stores nothing about strangers.
//
// # Replay
//
// A receiver accepts each counter of a session once, and stores the newest WindowSize counters. A
// session needs fresh randomness from both devices. So a device that restarted refuses all
// recorded packets, because it does not know their session. It answers that the session is lost.
// The other device then makes a new session. A hello is accepted once: its boot, run and number
// must be new. A repeated hello gets the same answer again, until its session is used.
//
// # Copies
//
// A hello contains the boot number of its sender. The answer contains the newest boot number
// that the receiver knows of this sender. If it is higher than the sender's own number, the
// sender runs on an old copy of its storage, or another device runs on a copy of it
// (Superseded). The run number proves that the device itself made it, so no other device can
// invent a later boot.
package seal
