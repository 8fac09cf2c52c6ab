package service

import (
	"github.com/edgeraft/edgeraft/app/api"
)

// WaitsFor is in the detail of a service of which a part waits for a person. The command for that person follows.
const WaitsFor = "waits for `"

// AwaitsPerson reports whether the holder of a service leaves its start to a person.
func AwaitsPerson(s api.Service) bool { return s.Device != "" && s.Cause == api.CauseAwaitsPerson }
