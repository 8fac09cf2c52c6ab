// Package lock implements locks: a program under a lock runs on at most one device.
//
// # State
//
// The state is replicated. A lock has an owner, which is a device, and a token, which is the
// index of the log entry that took the lock. An acquire command takes a free lock. A release
// command frees a lock if the token matches. When the leader revokes the lock of a silent
// device, the release command names the term of the leader. It has no effect unless its entry
// has that term. No other command changes the owner. The removal of a device from the cluster
// does not free its locks. A restore keeps the present locks, because a backup names old owners.
// A renewal writes nothing to a disk.
//
// # Renewal
//
// The wrapper of the program asks the agent of its device ten times in each TTL whether the
// token still holds the lock. The agent starts a linearizable read after the question arrived,
// and then looks at the state (Agent.Renew). Let s be the time on the wrapper's clock just
// before it asked. If the answer is yes, the wrapper owns the lock until 80 % of the TTL have
// passed since s (Tenure). An acquire command alone does not start a program.
// Questions that arrive together share one read, which starts after the last of them.
//
// # Loss
//
// The leader revokes the locks of a device that was silent for a whole TTL (Lessor). Each read of
// the device ends its silence, unless the device marks it as plain. It does so only while no renewal
// waits for an answer. Below, "read" means one without the
// mark. While a release is under way, the leader drops the reads of the
// owner. It counts by its monotonic clock. A new leader does not know when its predecessor heard
// the owner. It counts from a time after which no earlier leader confirmed a read
// (raft.Core.LedBefore). For this purpose each vote says how long ago the voter heard a leader.
//
// # Why two devices never hold one lock at the same time
//
// Let leader L of term t confirm a read of owner D that started at s.
//
//  1. L confirmed its leadership with a majority after s, so each of these voters heard L after s.
//     A later leader needs the vote of one of them. So it counts from a time after s, and revokes
//     the lock after s and the TTL.
//  2. L accepted the read after s, and no release of D's locks was under way. So L itself revokes
//     the lock after s and the TTL.
//  3. A release that an earlier leader proposed has an effect only if the log of L contains it. L
//     commits an entry of its own term before it answers reads, so D reads that the lock is lost.
//     If the release is proposed again under a later leader, the term in the command stops it.
//  4. So another owner starts after s and the TTL, by the clocks of a leader and of its voter. D
//     stopped at 80 % of the TTL by its own clock. Each clock may be wrong by 10 %: chrony slews
//     the monotonic clock of Linux by up to 8.3 %.
//
// # Releases by the owner
//
// The owner's agent proposes a release, without a term, in three cases: the program has ended, its
// wrapper stopped asking for a whole TTL, or the lock is a turn to reboot that is over (TurnMark). From
// then on it answers "no" for that token. It forgets this when it restarts. So a wrapper must stop
// asking when 80 % of the TTL have passed since its call for the lock, or since its last renewal.
//
// An acquire command may take effect after its caller gave up. The agent then gives the token to
// the next caller, and to no other (Holder.Deliver). For the agent this is a question of the
// caller, so it proposes no release before that caller stops asking. The lock names the start of
// the agent that took it (Start). So a restarted agent, which does not know the callers of its
// predecessor, gives their tokens to no other caller.
//
// # Locks of another incarnation
//
// An agent may find a lock of its device that it did not take, and that no wrapper claims. The
// device may have rebooted. But the agent may also run on a clone of the card while the original
// still runs the program, and neither a boot ID nor a missing wrapper tells the two apart. Only the
// leader can end the renewals of the original. Its silence rule is not enough, because the other
// reads of a rebooted device keep a dead lock alive. So the lock expires in two steps (Holder.Expire):
//
//  1. The agent commits a command without effect, the fence. Let leader L of term t accept it before
//     time f. A leader serves only the newest incarnation of a device that it has heard, and no other
//     incarnation of its own. So each renewal of the original that L or an earlier leader confirmed
//     started before f.
//  2. A TTL after f the agent proposes a release that names term t. Only L can give it effect, and L
//     drops it if it has heard a newer incarnation. Under a later leader the agent starts over.
//
// # Late renewals
//
// A wrapper that freezes its program may go on asking after its deadline, and thaw the program after a yes.
// Points 1 to 4 cover that answer like any other. But the agent may have proposed a release meanwhile, and may
// have forgotten that in a restart. So the wrapper marks each renewal whose answer may come after the deadline
// (Agent.RenewLate). An agent that has not taken the lock itself first commits a fence, once. A release of an
// earlier incarnation is then before the fence in the log, or never takes effect.
//
// # Short leases
//
// A wrapper may ask for a Lease that is shorter than the TTL. It promises to freeze or end its program within
// 80 % of the Lease after each renewal. The leader may then revoke the lock after a silence of that length, and
// points 1 to 4 hold with the Lease in place of the TTL. It does so only if the owner seems to be off
// (Lessor.Gone). The owner's agent goes by the TTL in all cases.
//
// # Sessions
//
// A session is a lock that only shows that its program is alive (SessionPrefix). Jobs and ephemeral keys end with
// it (App.OnEnd). Each of its renewals counts as late, so it lasts through an outage of any length, if its program
// reports back within a TTL after the election.
//
// # Pins
//
// The state machine refuses every release of a pinned lock, so its owner needs no renewals, and may
// store the token and use it again after a reboot. The owner relies on a pin only after its own pin
// command has succeeded. To unpin, it first deletes the stored token durably and stops relying on the
// pin. Then it renews the lock, so that the argument above covers it again, and only then proposes the
// unpin. Each pin command gives the pin a new number, and an unpin names that number. So a delayed
// unpin cannot remove a later pin. A forced unpin frees the lock on the word of a person. So does a
// forced pin rest on such a word: the cluster never sees it, and its supervisor turns it into a pin when it can.
//
// # Limits
//
// Incarnations are ordered by raft.Config.Boot. Of two with the same number, one is stopped as soon
// as a member has heard both (server.ErrCopied).
//
// The argument does not hold between two clusters. After `edgeraft recover` while the old majority
// lives, each cluster has an owner of its own.
package lock
