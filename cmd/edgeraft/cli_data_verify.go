package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/edgeraft/edgeraft/app/client"
	"github.com/edgeraft/edgeraft/internal/failover/data/replica"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

var dataVerifyCommand = command{
	name: "data verify", args: "SERVICE", min: 1, max: 1, scope: scopeAgent, json: true, timeout: 4 * dataTimeout,
	summary: "read the saved states on all devices, and heal them from each other",
	details: "The service keeps running. The exit code is 0 if all states are whole afterwards, and 1 if one lacks a file, or if a\n" +
		"device could not be checked. Those problems go to standard error.",
	example: "sudo edgeraft data verify ha",
	define: withoutFlags(func(ctx context.Context, inv *invocation) error {
		return inv.withSaved(ctx, inv.verifySaved)
	}),
}

// verifiedCopy is the result for one device.
type verifiedCopy struct {
	Device     string `json:"device"`
	DeviceName string `json:"device_name"`
	replica.Verification
}

func (inv *invocation) verifySaved(ctx context.Context, agent *client.Client, copies []replica.DeviceCopy) error {
	var results []verifiedCopy
	var problems []string
	for _, c := range copies {
		result := inv.verifyCopy(ctx, agent, c)
		if err := ctx.Err(); err != nil {
			return err
		}
		results = append(results, result)
		problems = append(problems, result.problems(inv.args[0])...)
		if c.Error == noQuorumText {
			problems = append(problems, "The other devices could not be checked without a quorum.")
		}
	}
	err := inv.show(map[string]any{"whole": len(problems) == 0, "copies": results}, func() {
		for _, result := range results {
			inv.say("%s", format.Printable(result.summary()))
		}
	})
	if err != nil {
		return err
	}
	if len(problems) == 0 {
		return nil
	}
	for _, line := range problems {
		fmt.Fprintln(inv.stderr, format.Printable(line))
	}
	return fmt.Errorf("not all saved states are known to be whole; see: %s", format.Command("sudo edgeraft data list %s", inv.args[0]))
}

func (inv *invocation) verifyCopy(ctx context.Context, agent *client.Client, c replica.DeviceCopy) verifiedCopy {
	meter := inv.newMeter()
	defer meter.erase()
	result := replica.Verify(ctx, agent, inv.args[0], c, func(v replica.Verification) {
		meter.show(v.Bytes, v.Expected, func() string {
			return fmt.Sprintf("%s: %s read, %d of %d states", format.Printable(c.DeviceName), format.Size(uint64(v.Bytes)), v.Checked, v.States)
		})
	})
	return verifiedCopy{c.Device, c.DeviceName, result}
}

func (c verifiedCopy) summary() string {
	switch {
	case c.Error != "":
		return c.DeviceName + ": not checked"
	case c.States == 0:
		return c.DeviceName + ": no saved states"
	}
	text := fmt.Sprintf("%s: %d of %d saved states are whole; %s read", c.DeviceName, c.States-len(c.Incomplete), c.States, format.Size(uint64(c.Bytes)))
	if c.Fetched > 0 {
		text += "; " + format.Size(uint64(c.Fetched)) + " fetched from other devices"
	}
	if c.Damaged != "" {
		text += "; its card had damaged " + c.Damaged
	}
	return text
}

func (c verifiedCopy) problems(service string) (lines []string) {
	if c.Error != "" {
		lines = append(lines, c.DeviceName+" could not be checked: "+c.Error)
	}
	if len(c.Incomplete) == 0 {
		return lines
	}
	ids := strings.Trim(fmt.Sprint(slices.Sorted(slices.Values(c.Incomplete))), "[]")
	lines = append(lines, fmt.Sprintf("On %s, these files are missing from saved states (ID %s):", c.DeviceName, strings.ReplaceAll(ids, " ", ", ")))
	for _, name := range c.Lost {
		lines = append(lines, "  "+name)
	}
	if c.MoreLost {
		lines = append(lines, "  and more")
	}
	if c.NoRoom {
		lines = append(lines, c.DeviceName+" has too little room to fetch them from another device, which takes twice their size beyond the reserve.")
	}
	return append(lines, "`data drop` ends this report for a state. To get its other files first, type: "+format.Command("sudo edgeraft data export %s --id ID FILE", service))
}
