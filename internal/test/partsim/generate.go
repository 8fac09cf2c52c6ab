package partsim

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"
)

// In a recipe, PART is any part, SERVER one that is no job, JOB the first one with the image "app", and NEW the next version.
var (
	projectCommands = []string{
		up, up + " PART", create + " PART", prune, oneOff + " JOB", "version NEW", "version NEW; docker compose pull",
		"docker compose stop", "docker compose stop PART", "docker compose stop PART typo", "docker compose down",
		"docker compose start", "docker compose start PART", "docker compose restart SERVER",
		"docker stop PART", "docker start PART", "docker restart SERVER", "docker rm -f PART", "api stop SERVER", "api start SERVER",
	}
	projectRecipes = []string{
		// Upgrades, as for Home Assistant, Paperless, Mastodon and Sentry.
		"version NEW; docker compose pull; " + up + "; fetch",
		"docker compose down; version NEW; docker compose pull; " + up + "; " + prune,
		"version NEW; docker compose pull; " + oneOff + " JOB; " + up,
		"docker compose stop app; version NEW; docker compose pull; " + up + " JOB; " + up,
		"version NEW; docker compose pull; edgeraft service add",
		"version NEW; docker compose pull; edgeraft service restart",
		"version NEW; docker compose pull; break JOB; " + up + "; repair JOB; " + up,
		// A stopped part and a new image.
		"docker compose stop SERVER; version NEW; docker compose pull; outage; reconnect; docker compose start SERVER",
		"docker stop SERVER; version NEW; docker compose pull; " + up + " JOB; outage; reconnect",
		// Restores, as for Vaultwarden, Nextcloud and Immich, and a rollback.
		"docker compose stop; edit; docker compose start",
		"docker compose stop; docker compose start db; edit; " + up,
		"docker compose down; edit; " + create + "; docker start db; " + up,
		"outage; edit; reconnect; " + up,
		"version NEW; docker compose pull; " + up + "; docker compose down; edit; version OLD; docker compose pull; " + up,
		"edgeraft service stop; " + up + " PART",
		"break SERVER; docker restart SERVER; repair SERVER",
	}
	unitCommands = []string{"systemctl stop PART", "systemctl start PART", "systemctl restart PART"}
	unitRecipes  = []string{
		"systemctl stop PART; edit; systemctl start PART",
		"break PART; systemctl restart PART; repair PART; systemctl restart PART",
	}
	// Real devices need more than one command for these.
	modelProject = []string{
		"stall dockerd", "terminate SERVER", "docker compose stop; edgeraft data import",
		"up on standby", "spoil standby; edgeraft service move; up on standby",
		"version NEW; docker compose pull; " + up + " --no-deps app",
		"configure; " + up + " PART; configure; " + up + " --no-deps SERVER; restart supervisor",
		"accept older images; version NEW; " + oneOff + " JOB; restart supervisor",
		"unplug SERVER; plug SERVER", "unplug SERVER; power cut; plug SERVER",
		"docker compose stop SERVER; reboot", "docker compose down; edit; reboot; " + up, "version NEW; docker compose pull; reboot",
	}
	modelUnits = []string{"apt upgrade PART", "systemctl stop PART; edit; reboot"}
	modelAny   = []string{"reboot", "reboot; reboot", "reboot; edgeraft service move", "ruin SERVER; repair SERVER", "break SERVER; crash SERVER"}
	orders     = []string{"edgeraft service stop; edit; edgeraft service start", "edgeraft service restart", "edgeraft service move"}

	randomFaults = []string{"outage", "outage", "outage", "power cut", "failover", "kill supervisor", "restart supervisor", "restart dockerd", "crash PART", "crash PART"}
)

type generator struct {
	*rand.Rand
	History
	haste   int // of ten steps, so many do not let the one before settle
	cut     bool
	version int
}

func pick[T any](g *generator, from []T) T { return from[g.IntN(len(from))] }

func generate(random *rand.Rand, calm bool, steps int) History {
	g := &generator{Rand: random, version: 1}
	if !calm {
		g.haste = pick(g, []int{2, 5, 9})
	}
	g.History = History{Setup: pick(g, Setups), Waits: g.IntN(3) > 0, Freeze: g.IntN(3) > 0} // mostly the defaults
	if !calm {
		g.Setup = pick(g, allSetups)
		g.Check = g.IntN(3) == 0 && slices.Contains(g.Setup.names(), "app")
	}
	kinds := [][]string{projectCommands, projectCommands, projectCommands, projectRecipes, projectRecipes, projectRecipes, orders}
	if g.Setup.Units {
		kinds = [][]string{unitCommands, unitCommands, unitCommands, unitRecipes, orders}
	}
	switch {
	case calm:
	case g.IntN(20) == 0: // nobody is at home
		steps = 1
		kinds = [][]string{{"break SERVER; crash SERVER", "ruin SERVER", "unplug SERVER"}}
		if !g.Setup.Units && g.IntN(2) == 0 {
			g.add(up)
			steps++
		}
	case g.Setup.Units:
		kinds = append(kinds, modelUnits, modelAny)
	default:
		kinds = append(slices.Repeat(kinds, 2), modelProject, modelProject, modelProject, modelAny, modelAny)
		if len(g.Setup.Parts) == 1 {
			kinds = append(kinds, []string{"forbid freezing; outage; " + up})
		}
	}
	for len(g.Steps) < steps {
		lines := strings.Split(g.fill(pick(g, pick(g, kinds))), "; ")
		if g.IntN(4) == 0 { // the owner is called away
			lines = lines[:1+g.IntN(len(lines))]
		}
		for _, line := range lines {
			g.addFaults()
			g.add(line)
		}
	}
	g.addFaults()
	return g.History
}

func (g *generator) fill(recipe string) string {
	old := g.version
	if strings.Contains(recipe, "NEW") {
		g.version = min(g.version+1, Versions)
	}
	parts := g.Setup.Parts
	servers := slices.DeleteFunc(slices.Clone(parts), func(p Part) bool { return p.Job })
	job := parts[max(0, slices.IndexFunc(parts, func(p Part) bool { return p.Image == "app" }))]
	return strings.NewReplacer("PART", pick(g, parts).Name, "SERVER", pick(g, servers).Name, "JOB", job.Name,
		"NEW", strconv.Itoa(g.version), "OLD", strconv.Itoa(old)).Replace(recipe)
}

func (g *generator) addFaults() {
	if g.cut && g.IntN(3) == 0 {
		g.add("reconnect")
	}
	for g.IntN(10) < 3 {
		g.add(g.fill(pick(g, randomFaults)))
	}
}

func (g *generator) add(line string) {
	step, err := parseStep(line)
	if err != nil {
		panic(err)
	}
	if line == "outage" || line == "reconnect" {
		if g.cut == (line == "outage") {
			return
		}
		g.cut = !g.cut
	}
	if g.IntN(10) < g.haste {
		step.After = time.Duration(1+g.IntN(pick(g, []int{10, 60, 200}))) * 50 * time.Millisecond
	}
	g.Steps = append(g.Steps, step)
}

// Random returns a History in which faults also fall into commands.
func Random(seed uint64) History { return generate(rand.New(rand.NewPCG(seed, 0)), false, 8) }

// Calm returns a History for real devices. It has 5 to 8 steps, of which each settles, and expects the states of the model.
// It ends with the network up.
func Calm(seed uint64) History {
	for random := rand.New(rand.NewPCG(seed, 1)); ; {
		h := generate(random, true, 5)
		if strings.Count(h.String(), "outage") > strings.Count(h.String(), "reconnect") {
			h.Steps = append(h.Steps, Step{Verb: "reconnect"})
		}
		if len(h.Steps) > 8 {
			continue
		}
		outcome := Run(h, Options{})
		if outcome.Blocked || byChance(h, outcome) {
			continue
		}
		for i, states := range outcome.States {
			h.Steps[i].Expect = states
		}
		return h
	}
}

// byChance reports whether the outcome depends on a moment. A prune takes a failing container only between two starts.
func byChance(h History, outcome Outcome) bool {
	for i := 1; i < len(outcome.States); i++ {
		if h.Steps[i].Verb == prune && outcome.States[i-1].failing() {
			return true
		}
	}
	return outcome.Used[disturbed.Name] > 0
}

// Shrink returns a History that still fails, and of which no step, pause or option can go.
func Shrink(h History, o Options) History {
	for {
		all := simpler(h)
		i := slices.IndexFunc(all, func(h History) bool { return Run(h, o).Err != nil })
		if i < 0 {
			return h
		}
		h = all[i]
	}
}

func simpler(h History) (all []History) {
	vary := func(change func(*History)) {
		other := h
		other.Steps = slices.Clone(h.Steps)
		change(&other)
		all = append(all, other)
	}
	for _, n := range []int{4, 2, 1} {
		for i := len(h.Steps) - n; i >= 0; i-- {
			vary(func(h *History) { h.Steps = slices.Delete(h.Steps, i, i+n) })
		}
	}
	for i, step := range h.Steps {
		if step.After != 0 {
			vary(func(h *History) { h.Steps[i].After = 0 })
		}
	}
	if h.Freeze {
		vary(func(h *History) { h.Freeze = false })
	}
	if h.Check {
		vary(func(h *History) { h.Check = false })
	}
	if !h.Waits {
		vary(func(h *History) { h.Waits = true })
	}
	return all
}
