package health

import "time"

const (
	// catchUpShown is the time after which a device that catches up is a finding. A normal start takes less.
	catchUpShown = 4 * time.Second
	// catchUpLong is the time after which a person should look.
	catchUpLong = 2 * time.Minute
)

// behindFor returns for how long this device has been too far behind its leader to answer reads.
func (f *Facts) behindFor() time.Duration {
	if f.Status.Cluster.Leader == "" || f.Device.Diverged {
		return 0
	}
	return f.Device.BehindFor
}

func catchingUp(f *Facts) []found {
	d := f.behindFor()
	return f.when(d >= catchUpShown && d < catchUpLong, f.self()+" catches up with the others.",
		"Until then, reads and changes on it wait or time out.", "edgeraft members list")
}

func memberBehind(f *Facts) []found {
	return f.when(f.behindFor() >= catchUpLong, f.self()+" is too far behind the others to answer reads.",
		"Its network link or its disk is too slow for the changes in the cluster.", "edgeraft doctor")
}
