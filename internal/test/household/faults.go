package household

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/monitor/health"
)

// The reasons of the faults.
var (
	DockerOff     = api.ServiceWarning{Cause: api.CauseDockerOff, Text: "dockerd does not answer (EOF); see: systemctl status docker"}
	OldSupervisor = api.ServiceWarning{Cause: api.CauseOldSupervisor, Text: "its supervisor goes by the rules from before the upgrade"}
	Unfreezable   = api.ServiceWarning{Cause: api.CauseUnfreezable, Text: "--freeze has no effect: the kernel is too old"}
	Stopped       = api.ServiceWarning{Cause: api.CauseAwaitsPerson, Text: "it was stopped, and waits for `systemctl start`"}
	Crash         = api.ServiceWarning{Text: "the program ended with exit code 1"}
	NoRoom        = api.ServiceWarning{Code: api.WarningDataStuck, Cause: api.CauseDiskFull, Full: true, Text: "the disk is full"}
	NoFolder      = api.ServiceWarning{
		Code: api.WarningDataStuck, Cause: api.CauseFolderMissing, Subject: "/srv", Text: "the data is not copied: open /srv: no such file or directory",
	}
	DiskLow  = health.Report{Code: "disk_low", Text: "The disk of shed is nearly full."}
	NoBroker = health.Report{Code: "mqtt_disconnected", Subject: "mqtt://b:1883", Text: "There is no connection to the MQTT broker mqtt://b:1883."}
)

// RandomScenes returns scenes in which faults come and go.
func RandomScenes(count int) (scenes []Scene) {
	random := rand.New(rand.NewPCG(1, 1))
	var faults []Fault
	for range count {
		faults = slices.DeleteFunc(slices.Clone(faults), func(Fault) bool { return random.IntN(3) == 0 })
		faults = append(faults, randomFault(random), randomFault(random))
		scenes = append(scenes, Scene{Faults: faults})
	}
	return scenes
}

func pick[T any](random *rand.Rand, all ...T) T { return all[random.IntN(len(all))] }

func randomFault(random *rand.Rand) Fault {
	device := pick(random, Holder, Standby)
	some := Services[random.IntN(len(Services)):]
	why := pick(random, DockerOff, OldSupervisor, Unfreezable, Stopped, Crash, NoRoom, NoFolder)
	return pick(random,
		Fault{Device: device, Services: some, Warning: why},
		Fault{Device: device, Services: some, Warning: NoFolder},
		Fault{Device: Holder, Services: some, Warning: why, State: pick(random, api.ServiceFailing, api.ServiceStarting)},
		Fault{Device: Standby, Services: some, Warning: why, State: pick(random, api.ServiceFailing, api.ProgramNotReady)},
		Fault{Device: device, Absent: random.IntN(2) == 0},
		Fault{Device: device, Report: pick(random, DiskLow, NoBroker)},
		Fault{Queue: pick(random, "101", "102")},
	)
}

// Decided returns all of a finding but its texts.
func Decided(x api.Finding) string {
	return fmt.Sprint([]string{x.Code, x.Level, x.Cause, x.Subject, x.Device}, x.Hits())
}
