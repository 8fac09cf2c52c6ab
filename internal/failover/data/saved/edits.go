package saved

import (
	"context"
	"slices"

	"github.com/edgeraft/edgeraft/internal/failover/data/saved/packstore"
)

// maxEdits limits the kept edits. A cron job that writes on a standby would otherwise add one each day, until there is no
// room for the next one and the copy stands still.
const maxEdits = 16

// makeRoomForEdit drops kept edits until another one is within the limit.
func (st *States) makeRoomForEdit(ctx context.Context) error {
	edits := slices.DeleteFunc(st.packs.List(), func(s packstore.State) bool { return !s.Kept || s.Edit == "" || s.Number == st.chosen() })
	for len(edits) >= maxEdits {
		i := mostRepeatedEdit(edits)
		if err := st.Drop(ctx, edits[i].Number); err != nil {
			return err
		}
		edits = slices.Delete(edits, i, i+1)
	}
	return nil
}

// mostRepeatedEdit returns the position of the oldest edit of the file that was edited most often. So the edits of a job
// do not push out that of a person.
func mostRepeatedEdit(edits []packstore.State) (found int) {
	count := map[string]int{}
	for _, s := range edits {
		count[s.Edit]++
	}
	for i, s := range edits {
		if count[s.Edit] > count[edits[found].Edit] {
			found = i
		}
	}
	return found
}
