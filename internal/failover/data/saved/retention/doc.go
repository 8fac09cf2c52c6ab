// Package retention decides which saved states end. It has no clock and no I/O.
//
// Invariants:
//
//  1. A kept state never ends.
//  2. Age is the time for which the device has run since it saved the state. No time of day takes part, so a step
//     of the clock expires nothing.
//  3. Neither age nor number takes the newest restore point, or the newest one that is not weak. Only an urgent
//     shortage takes those, or the newest unique one. A shortage may name other points to stay in place of the newest.
//  4. A shortage takes the oldest points first, and no more than it needs.
//  5. The point before a removal does not end merely because the points exceed their share. If they exceed their
//     number, those before the largest removals go last.
package retention
