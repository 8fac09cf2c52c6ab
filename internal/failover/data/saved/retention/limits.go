package retention

// Device has the facts on which the limits depend, all in bytes.
type Device struct {
	// Free is the free room on the card, less the reserve. It may be negative.
	Free int64
	// Points is the room that the restore points take now.
	Points int64
	// Capacity is the content for whose catalog there is memory, and Content is what the packs have. Both are
	// uncompressed.
	Capacity, Content int64
}

// Limits are in bytes.
type Limits struct {
	// Points that take more than Most are reduced to Goal, which is lower so that the next point does not exceed Most
	// again.
	Most, Goal int64
	// Copy is the uncompressed size of the files that get a copy in the packs. The other files are borrowed.
	Copy int64
	// Catalog is the uncompressed size of the further blocks for which there is memory. It may be negative.
	Catalog int64
}

// LimitsOf gives the restore points half of the room that would be free without them. The copy of the present files may
// take three quarters of that, so that a quarter is left for their changes.
func LimitsOf(d Device) Limits {
	most := max(d.Free+d.Points, 0) / 2
	copied := min(most, d.Capacity) / 4 * 3
	// The catalog does not fit into its memory, so the points must shrink in proportion.
	if d.Content > d.Capacity {
		most = min(most, int64(float64(d.Points)*float64(d.Capacity)/float64(d.Content)))
	}
	return Limits{Most: most, Goal: most / 8 * 7, Copy: copied, Catalog: d.Capacity - d.Content}
}
