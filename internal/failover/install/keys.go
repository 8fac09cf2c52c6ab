package install

import "github.com/edgeraft/edgeraft/internal/failover/compose"

// refuseKeys refuses the unfenced keys that this command would bring into the service. Those that the service
// already has are a finding, because a refusal would end nothing but its failover.
func (d *draft) refuseKeys(project *compose.Project) error {
	if d.takesDefinedFiles() {
		return nil
	}
	keys := project.Unfenced(d.Spec.Meant)
	if before, ok := d.projectBefore(); ok {
		keys = keys.NotIn(before)
	}
	return keys.Refusal()
}

// takesDefinedFiles reports whether this device catches up with Compose files that another one has accepted.
func (d *draft) takesDefinedFiles() bool {
	defined := d.defined != nil && d.defined.ComposeSum == d.Spec.ComposeSum
	newHere := d.previous == nil || d.previous.Spec.ComposeSum != d.Spec.ComposeSum
	return defined && newHere
}

func (d *draft) noteKeys(project *compose.Project) {
	if err := project.Unfenced(d.Spec.Meant).Refusal(); err != nil {
		d.note("%v", err)
	}
}
