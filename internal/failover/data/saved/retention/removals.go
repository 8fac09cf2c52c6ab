package retention

import "slices"

// Unreplaced returns the points before those removals whose room no data has taken since, oldest and fullest first.
// present is the size of today's data. Of files that come and go, only the last few count, since each replaces the one before.
func Unreplaced(states []State, present int64) (points []State) {
	highest := present
	for _, s := range slices.Backward(states) {
		if s.Guards && s.Data > highest {
			points = append(points, s)
			highest = s.Data
		}
	}
	slices.Reverse(points)
	return points
}
