package health

import "github.com/edgeraft/edgeraft/app/api"

func bridgeFailed(f *Facts) []found {
	return f.when(f.Device.BridgeError != "", f.self()+" cannot keep the topics at the MQTT broker up to date.",
		"bridge: "+f.Device.BridgeError+".", "sudo edgeraft doctor   (it tries the login; if that works, compare the broker's settings with docs/programs/bridge.md)")
}

// bridgeOverloaded needs a person even if requests were only delayed, because a broker tells nobody what it drops.
func bridgeOverloaded(f *Facts) []found {
	return f.when(f.Device.BridgeOverload != "", "The bridge on "+f.self()+" is overloaded, so requests may be lost.",
		f.Device.BridgeOverload+". Make the clients send more slowly, and repeat what is missing.",
		"edgeraft status --verbose   (on that device; it counts them)")
}

func bridgeRefused(f *Facts) []found {
	return f.when(f.Device.BridgeRefusal != "", "The bridge on "+f.self()+" has not served all requests of MQTT clients.",
		f.Device.BridgeRefusal+".", "edgeraft status --verbose   (on that device; it counts them)")
}

// bridgeDiffers finds the voters that would share other keys as leader, or none, or use another broker.
func bridgeDiffers(f *Facts) []found {
	leader, known := f.traitsOf(f.Status.Cluster.Leader)
	var others []string
	for _, m := range f.Status.Members {
		if t, told := f.traitsOf(m.ID); told && m.State == api.MemberAlive && m.Role == "voter" && t.Bridge != leader.Bridge {
			others = append(others, f.nameOf(m.ID))
		}
	}
	if !known || len(others) == 0 {
		return nil
	}
	return []found{{
		text:   "The settings of the bridge on " + list(others) + " differ from those on " + f.nameOf(f.Status.Cluster.Leader) + ".",
		detail: "Only the leader bridges, so MQTT clients get other keys, or none, when the leader changes. Make the settings bridge.* the same on all devices, with the same address of the broker.",
		next:   "sudo systemctl restart edgeraft   (after the change)",
	}}
}
