// Package origin owns the stored state of one device's copy of a service's data: where the content of the folders comes
// from, and whether it must be kept. It reads no file and no clock.
//
// Package store looks at the disk, calls a transition of State with what it has seen, and saves the result. It may read
// every field, and writes none; archtest checks that. Only the Ledger is lent to package saved. An exported method with
// a pointer receiver is a transition, and any other method only reads. No transition refuses a phase, so it is up to
// package store that no other change of phase happens than those listed below.
//
// # Terms
//
//   - A version is a state of the folders that the holder has captured at one instant.
//   - The journal has the versions that a standby has confirmed, and has not yet applied to its folders. Applying them
//     is a replay. The folders are behind while the journal has a version.
//   - The stored hashes describe each block of the folders. They show edits and damage.
//   - A run lasts from the start of the program on this device until its end. The device is then the author of the
//     files.
//
// # Rules
//
//  1. A program starts only on a whole copy (Phase.Whole), or on files that a person has chosen.
//  2. Content that no other device may have (Phase.Unique) becomes a saved state before it is overwritten.
//  3. Once content must be kept until a person drops it (State.MustKeep), no later edit or damage lowers its reason.
//     That promise ends when the content has been saved, when the program runs on it, or when the person undoes the
//     edit. ExpectDeletion and LoseProof overwrite the reason, so package store does not call them for such content.
//  4. A person's changes become the service's data only on the author, and only while no newer version has arrived. On
//     any other device they make the folders foreign.
//  5. A folder that is missing or empty is never taken for the service's data if a failure could have caused that.
//
// # Phases
//
//	phase        a program may start   may be the only copy
//	Foreign      no                    yes
//	Tainted      no                    yes
//	Filling      no                    no
//	Following    yes                   no
//	Diverged     yes                   yes
//	Authoring    yes                   yes
//	HandedOver   yes                   no
//
// A copy usually goes this way:
//
//	Foreign ─▶ Filling ─▶ Following ─▶ Authoring ─▶ HandedOver
//	                          ▲                         │
//	                          └─────────────────────────┘
//
// These are all changes of phase. An author is in Authoring or HandedOver.
//
//	from         to           transition     when
//	any          Filling      BeginFilling   a first copy begins
//	Filling      Following    EndFilling     the first copy is durable
//	any          Following    EndReplay      the journal is applied
//	Tainted      Following    UndoEdit       a person has put the files back
//	Following    Diverged     Diverge        the holder never had this version
//	Following    Diverged     BeginRestore   a saved state is about to replace it
//	any          Authoring    BeginRun       the program starts
//	HandedOver   Authoring    Diverge        the holder never had this version
//	an author    Authoring    TakeEdit       files have changed, and the folders are not behind
//	an author    Authoring    AdoptFolders   see below
//	Foreign      Authoring    AdoptFolders   the mount that the folders await is back
//	an author    Authoring    Unseal         an earlier release may have missed a write
//	Authoring    HandedOver   Seal           a standby has the last version of the run
//	any          Tainted      TakeEdit       files have changed below a confirmed journal
//	any          Tainted      MarkDamaged    files are damaged, and the folders are behind
//	HandedOver   Tainted      ShieldMissed   an earlier release has missed a write
//	any          Foreign      TakeEdit       files have changed in any other case
//	any          Foreign      AdoptFolders   see below
//	any          Foreign      MarkDamaged    files are damaged, and the folders are not behind
//	any          Foreign      EndReplay      the replay has left edited or damaged files
//	any          Foreign      Disqualify     a confirmed version is lost
//	any          Foreign      BeginRestore   the restore drops the journal
//	any          Foreign      Revert         the folders lay in memory, and may have gone back
//	Filling      Foreign      AbortFilling   files have changed during the first copy
//	Authoring    Foreign      RejectRun      the program has started without a folder
//	Tainted      Foreign      DropJournal    the journal is given up
//
// # When a whole folder changes
//
// A person's change is told from a failure by the folder's inode, mount point and file system, and by how the program
// has ended (folders.go). The result of JudgeFolders and AdoptFolders is:
//
//	the folder is                          standby     author, cut off     author, stopped cleanly
//	on a disk that is not mounted          refused     refused             refused
//	emptied                                unchanged   Foreign, warning    Authoring
//	made anew, and empty                   Foreign     Foreign, warning    Authoring
//	replaced by one with files             Foreign     Foreign, warning    Authoring
//	empty, and on another disk             unchanged   Foreign, warning    Foreign, awaits mount
//	revealed by the end of a bind mount    Foreign     Foreign             Foreign, awaits mount
//	added or dropped                       Foreign     Authoring           Authoring
//
// An author that is behind counts as a standby. A standby's folder may have been emptied by a version. So "unchanged"
// holds while the folder has its inode, and the stored hashes then show any edit. With another inode, a standby becomes
// Foreign. Folders that await a mount become the program's again when their disk or bind mount is back. If the service
// keeps none of its folders, even an author becomes Foreign.
package origin
