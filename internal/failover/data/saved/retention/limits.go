package retention

// Device has what the limits depend on. All are bytes.
type Device struct {
	Free   int64 // on the card, without the reserve; it may be negative
	Points int64 // that the restore points take now
	// Capacity is the content for whose catalog there is memory, and Content what the packs have, both uncompressed.
	Capacity, Content int64
}

// Limits are in bytes.
type Limits struct {
	// Points that exceed Most are reduced to Goal, so that the next one does not exceed it again.
	Most, Goal int64
	// Copy is the uncompressed size of the files that get a copy in the packs. The others are borrowed.
	Copy int64
	// Catalog is the uncompressed size of the further blocks for which there is memory. It may be negative.
	Catalog int64
}

// LimitsOf gives the restore points half of the room that there would be without them. A copy of the present files
// leaves a quarter of that to the changes.
func LimitsOf(d Device) Limits {
	most := max(d.Free+d.Points, 0) / 2
	copied := min(most, d.Capacity) / 4 * 3
	if d.Content > d.Capacity {
		most = min(most, int64(float64(d.Points)*float64(d.Capacity)/float64(d.Content)))
	}
	return Limits{Most: most, Goal: most / 8 * 7, Copy: copied, Catalog: d.Capacity - d.Content}
}
