// Package undochain converts the saved states in a private directory of format 1 or 2 (releases 0.3 and 0.4). Releases 0.5
// to 0.7 have left the kept states in those formats, and the restore points for which they had no room.
//
// A restore point is a file in "points": a header, and the operations that lead back to it from the next point.
// The newest one leads back from an Anchor: a state in the file "anchor-hashes", whose blocks are in "anchor-blocks" or
// still in the folders. A kept state is such a file whose operations begin with nothing. Format 1 kept plain files
// in "kept" instead.
//
// The store calls Open, gives the points their Anchor, and calls Convert.
package undochain
