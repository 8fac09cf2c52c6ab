// Package retention decides which saved states end. It has no clock and no I/O.
//
// # Rules
//
//  1. A kept state never ends. All other states are restore points.
//  2. A point ends after MaxAge. Its age is the time for which the device has run since it saved the point. No time of
//     day takes part, so a step of the clock expires nothing.
//  3. Neither age nor number ends the newest point, or the newest point that is not weak.
//  4. A shortage ends the oldest points first, and no more than it needs. Its level says which points it may end: Tidy
//     only ordinary points, Pressing also the points before removals, and Urgent also the two newest points of rule 3
//     and the newest unique point. A shortage may also name points that only Urgent ends (Shortage.Spared). The two
//     newest points then count like any other.
//  5. Unless it is urgent, a shortage ends nothing if all that it may end is less than an eighth of what it needs.
//  6. Beyond MaxPoints, the points are thinned out. Routine points go first, and the points before the largest
//     removals go last. Among equal points, the one goes whose neighbours are closest in time.
package retention
