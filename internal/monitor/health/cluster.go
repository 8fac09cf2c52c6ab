package health

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/service"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

// electionTakes is how long a device may know no leader while it hears a majority. An election
// takes one or two seconds.
const electionTakes = 15 * time.Second

// leaderless returns the time since this member last heard a leader. It returns false if the member
// hears a leader, or another finding explains why it does not.
func (f *Facts) leaderless() (time.Duration, bool) {
	s := f.Status
	if !f.isMember() || s.Cluster.Leader != "" || f.Device.Foreign.Relation == ForeignSuccessor || f.isCause() {
		return 0, false
	}
	if s.Cluster.LeaderContactMS == nil {
		return milliseconds(s.UptimeMS), true
	}
	return milliseconds(*s.Cluster.LeaderContactMS), true
}

// voters counts the voters. expected is the number of silent voters that may only be restarting.
func (f *Facts) voters() (all, heard, expected int, missing []string) {
	for _, m := range f.Status.Members {
		if m.Role != "voter" {
			continue
		}
		all++
		if m.Self || m.State == api.MemberAlive {
			heard++
			continue
		}
		missing = append(missing, f.nameOf(m.ID))
		if m.State == api.MemberRestarting || m.State == api.MemberSilent {
			expected++
		}
	}
	slices.Sort(missing)
	return all, heard, expected, missing
}

// withoutQuorum returns the finding of a device that hears too few voters.
func (f *Facts) withoutQuorum(final bool) []found {
	_, leaderless := f.leaderless()
	all, heard, expected, missing := f.voters()
	needed := all/2 + 1
	if !leaderless || heard >= needed || final != (heard+expected < needed) {
		return nil
	}
	unheard := f.self() + " does not hear " + list(missing) + "."
	x := found{
		text:   fmt.Sprintf("There is no quorum: %d of %d voters are needed.", needed, all),
		detail: unheard + " This ends by itself if they are only restarting.", next: "edgeraft status",
	}
	if final {
		x.detail = unheard + " Start them, or check the network of this device."
		if f.serving() == servesNothingHere { // an alarm has no verdict
			x.detail += " " + nothingHere
		}
		for _, m := range f.Status.Members {
			if m.Role == "voter" && !m.Self && m.State != api.MemberAlive {
				x.next = reach(m.Address, m.Name)
				x.also = []api.Step{{Text: "Only if the quorum is lost for good, go on without the missing devices:", Command: "sudo edgeraft recover"}}
				break
			}
		}
	}
	if f.mayRunAlone() {
		x.next = "sudo edgeraft service pin --force --all   (only if you have seen that they are off; a loose cable here looks the same)"
	}
	return []found{x}
}

// mayRunAlone reports whether a service is down that this device may have been the last to run.
func (f *Facts) mayRunAlone() bool {
	return slices.ContainsFunc(f.Services, func(s service.Status) bool {
		if s.Spec == nil || s.Spec.Stopped {
			return false
		}
		if s.Pinned || s.State == api.ServiceRunning {
			return false
		}
		if s.Device == "" { // an orderly shutdown frees the locks, and what a pin has left over is not of this device
			return f.runningHere() == 0
		}
		return s.Device == f.Status.Node.ID
	})
}

// silentVoters returns the names of up to two silent voters, or their number.
func (f *Facts) silentVoters() string {
	all, _, _, missing := f.voters()
	if len(missing) > 2 {
		return fmt.Sprintf("%d of %d devices", len(missing), all)
	}
	return list(missing)
}

func noQuorum(f *Facts) []found       { return f.withoutQuorum(true) }
func awaitingQuorum(f *Facts) []found { return f.withoutQuorum(false) }

// withoutLeader returns the finding of a device that hears enough voters but no leader.
func (f *Facts) withoutLeader(final bool) []found {
	since, leaderless := f.leaderless()
	all, heard, _, _ := f.voters()
	if !leaderless || heard < all/2+1 || final != (since >= f.pace().Stretch(electionTakes)) {
		return nil
	}
	if !final {
		return []found{{text: "The devices elect a leader.", detail: "This takes some seconds.", next: "edgeraft status"}}
	}
	return []found{{
		text:   fmt.Sprintf("There is no leader, though %s hears %d of %d voters.", f.self(), heard, all),
		detail: "Either disks are stuck, or some packets are lost.", next: "edgeraft why   (on each of the others)",
	}}
}

func noLeader(f *Facts) []found { return f.withoutLeader(true) }
func election(f *Facts) []found { return f.withoutLeader(false) }

func majorityFull(f *Facts) []found {
	return f.majorityUnable(f.isFull, "full", "have room", "df -h /var/lib/edgeraft")
}

// majorityStuck is needed because a leader that only waits for cards stays, so that leases go on.
func majorityStuck(f *Facts) []found {
	isStuck := func(m api.Member) bool {
		reported := slices.ContainsFunc(f.Reports, func(r Report) bool { return r.Device == m.ID && r.Code == "disk_stuck" })
		return reported || (m.Self && len(diskStuck(f)) > 0)
	}
	return f.majorityUnable(isStuck, "stuck", "be able to write", "dmesg | tail")
}

// majorityUnable returns a finding if the voters whose disks are in a bad state leave no quorum.
func (f *Facts) majorityUnable(unable func(api.Member) bool, state, need, command string) []found {
	var names []string
	voters, able := 0, 0
	for _, m := range f.Status.Members {
		if m.Role != "voter" {
			continue
		}
		voters++
		switch {
		case unable(m):
			names = append(names, f.nameOf(m.ID))
		case m.Self || m.State == api.MemberAlive:
			able++
		}
	}
	slices.Sort(names)
	if len(names) == 0 || able > voters/2 || f.Status.Cluster.Leader == "" {
		return nil
	}
	return []found{{
		text:   fmt.Sprintf("Nothing can be changed: the disks of %s are %s.", list(names), state),
		detail: fmt.Sprintf("%d of %d voters must %s.", voters/2+1, voters, need),
		next:   command + "   (on " + names[0] + ")",
	}}
}

// isFull reports whether the disk of a member is full.
func (f *Facts) isFull(m api.Member) bool {
	if m.Self {
		return len(diskFull(f)) > 0
	}
	return slices.ContainsFunc(f.Reports, func(r Report) bool { return r.Code == "disk_full" && r.Device == m.ID })
}

// absent returns a finding for each member in a state, if this device hears a leader.
func (f *Facts) absent(state string, say func(m api.Member, name, since string) found) []found {
	var all []found
	for _, m := range f.Status.Members {
		if m.State != state || f.Status.Cluster.Leader == "" || f.hasDiverged(m) {
			continue
		}
		since := ""
		if t, err := time.Parse(time.RFC3339, m.Since); err == nil {
			since = " since " + format.Clock(t, f.Now)
		}
		x := say(m, f.nameOf(m.ID), since)
		x.device = f.nameOf(m.ID)
		x.detail += f.whileAway(m)
		if better, ok := f.betterLeader(m); ok {
			x.detail = fmt.Sprintf("It may well run, but has no path to %s, which leads now. Let %s lead.", f.nameOf(f.Status.Cluster.Leader), f.nameOf(better))
			x.next = format.Command("sudo edgeraft members transfer %s", better)
		}
		if m.Self { // this device hears the leader, but the leader does not hear this device
			x.detail = fmt.Sprintf("It hears the leader, %s, but its own packets do not arrive there.", f.Status.Cluster.LeaderName)
			x.next = "sudo edgeraft doctor"
			for _, l := range f.Status.Members {
				if l.Leader {
					x.next = reach(l.Address, l.Name)
					x.also = []api.Step{{Text: "Then look for a firewall:", Command: "sudo nft list ruleset"}}
				}
			}
		}
		all = append(all, x)
	}
	return all
}

func memberSilent(f *Facts) []found {
	return f.absent(api.MemberSilent, func(_ api.Member, name, _ string) found {
		return found{text: "No word from " + name + ".", detail: "It may be restarting.", next: "edgeraft status"}
	})
}

func memberMissing(f *Facts) []found {
	return f.absent(api.MemberMissing, func(m api.Member, name, since string) found {
		x := found{text: missing(name, since), detail: "Check its power supply and its network cable.", next: reach(m.Address, m.Name)}
		if heir, ok := f.possibleHeir(m); ok { // it would answer in place of the missing one
			x.detail = "Remove it if " + f.nameOf(heir) + " has replaced it. Otherwise check its power supply and its network cable."
			x.next = removeForGood(m)
		}
		return x
	})
}

func memberGone(f *Facts) []found {
	return f.absent(api.MemberGone, func(m api.Member, name, since string) found {
		return found{
			text: missing(name, since), detail: "Check its power supply and its network cable. Remove it if it is gone for good.",
			next: removeForGood(m),
		}
	})
}

func removeForGood(m api.Member) string {
	return format.Command("edgeraft members remove %s", m.ID) + "   (only if it never comes back)"
}

// possibleHeir returns the ID of a running member with the name of a missing one, if no address tells the two apart.
func (f *Facts) possibleHeir(m api.Member) (id string, ok bool) {
	heirs := f.membersThat(func(other api.Member) bool {
		sameAddress := other.Address == m.Address || AddressOf(other) == AddressOf(m)
		isNamesake := isAlive(other) && other.Name == m.Name
		return isNamesake && (m.Address == "" || sameAddress)
	})
	if len(heirs) == 0 {
		return "", false
	}
	return heirs[0], true
}

// missing returns the text about a missing member. since is "" if the time is unknown.
func missing(name, since string) string {
	if since == "" {
		return name + " is missing."
	}
	return name + " has been missing" + since + "."
}

// reach returns a command that tests the connection to a member.
func reach(address, name string) string {
	if a, err := netip.ParseAddrPort(address); err == nil {
		return fmt.Sprintf("ping -c 3 %s   (does %s answer?)", a.Addr(), name)
	}
	return fmt.Sprintf("edgeraft why   (on %s)", name)
}

// list joins names: "a", "a and b", "a, b and c".
func list(names []string) string { return joined(names, " and ") }

func joined(names []string, beforeLast string) string {
	if len(names) < 2 {
		return strings.Join(names, "")
	}
	last := len(names) - 1
	return strings.Join(names[:last], ", ") + beforeLast + names[last]
}

func milliseconds(n int64) time.Duration { return time.Duration(n) * time.Millisecond }

func idempotencyFull(f *Facts) []found {
	if f.KeysRefusedFor <= 0 {
		return nil
	}
	return []found{{
		text:   "A program's changes are refused for lack of room for idempotency keys.",
		detail: "Their table has room again in " + format.Duration(f.KeysRefusedFor) + ". A key that is sent without Edgeraft-Key-Since is kept for an hour.",
		next:   "edgeraft watch   (to find the program that makes so many changes)",
	}}
}
