package retention

import "slices"

// Unreplaced returns the points before the removals whose room no data has taken since: each has more data than the
// folders have now, and than any later point before a removal. The result is oldest first, and so also largest first.
// present is the size of today's data.
//
// Temporary files that come and go yield only their last point, because each such file takes the room of the one
// before.
func Unreplaced(states []State, present int64) (points []State) {
	highest := present
	for _, s := range slices.Backward(states) {
		if s.BeforeRemoval && s.Data > highest {
			points = append(points, s)
			highest = s.Data
		}
	}
	slices.Reverse(points)
	return points
}
