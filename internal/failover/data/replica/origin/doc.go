// Package origin owns the stored state of a copy: where the content of the folders comes from, and whether it must be
// kept. It reads no file and no clock.
//
// Package store looks at the disk, calls a transition of State with what it has seen, and saves the result. It may read
// every field, and writes none; archtest checks that. Only the Ledger is lent to package saved.
//
// An exported method with a pointer receiver is a transition, and any other only reads. The usual way is:
//
//	Foreign     BeginFilling  Filling
//	Filling     EndFilling    Following
//	Following   BeginRun      Authoring
//	Authoring   Seal          HandedOver
//	HandedOver  EndReplay     Following
//
// TestTransitions lists all the others, and TestFolders what each fate of a folder does in each phase.
package origin
