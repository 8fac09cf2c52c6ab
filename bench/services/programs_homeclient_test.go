package services

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/edgeraft/edgeraft/integration/lab"
	"github.com/edgeraft/edgeraft/integration/systemd"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

const (
	homeClientID = "http://localhost/"
	homeLogin    = `"client_id": "` + homeClientID + `", "username": "owner", "password": "secret"`
)

// homeClient uses Home Assistant from the fourth device, with the calls of its web page.
type homeClient struct {
	*systemd.Site
	host    string
	access  string // token
	refresh string // token, which a browser keeps
}

// try posts the body, or gets the path if there is none. It decodes the answer unless that is nil.
func (c *homeClient) try(path, body string, answer any) error {
	line := "curl -sS --fail-with-body --connect-timeout 0.3 " + format.Quoted("http://"+c.host+":8123"+path)
	if c.access != "" {
		line += " --oauth2-bearer " + c.access
	}
	if body != "" {
		line += " --data " + format.Quoted(body)
	}
	out, err := c.Client(line)
	if err != nil || answer == nil {
		return err
	}
	return json.Unmarshal([]byte(out), answer)
}

// call repeats a call until it succeeds. Home Assistant adds its routes one by one during its start.
func (c *homeClient) call(path, body string, answer any) {
	c.T.Helper()
	lab.Eventually(c.T, "Home Assistant answers "+path, systemd.SiteTime, func() error { return systemd.Paced(c.try(path, body, answer)) })
}

func (c *homeClient) awaitPage() {
	c.T.Helper()
	c.AwaitClient(systemd.Stock{Name: "Home Assistant", Client: "curl -fsSL --connect-timeout 0.3 http://" + c.host + ":8123/ | grep -c '<title>Home Assistant'"})
}

// createOwner is the first step of the onboarding. The later ones add integrations that need the internet.
func (c *homeClient) createOwner() {
	c.awaitPage()
	c.call("/api/onboarding/users", `{"name": "Owner", "language": "en", `+homeLogin+`}`, nil)
	c.logIn()
}

// homeFlow is a step of a dialogue.
type homeFlow struct {
	ID     string `json:"flow_id"`
	Type   string
	Result any
	Errors any
}

// logIn begins a new session with the password.
func (c *homeClient) logIn() {
	var flow homeFlow
	c.call("/auth/login_flow", fmt.Sprintf(`{"client_id": %q, "redirect_uri": %[1]q, "handler": ["homeassistant", null]}`, homeClientID), &flow)
	c.call("/auth/login_flow/"+flow.ID, "{"+homeLogin+"}", &flow)
	c.getTokens(fmt.Sprint("grant_type=authorization_code&code=", flow.Result))
}

// resume continues the session without the password.
func (c *homeClient) resume() { c.getTokens("grant_type=refresh_token&refresh_token=" + c.refresh) }

func (c *homeClient) getTokens(grant string) {
	c.call("/auth/token", grant+"&client_id="+homeClientID, &struct {
		Access  *string `json:"access_token"`
		Refresh *string `json:"refresh_token"`
	}{&c.access, &c.refresh})
}

type homeState struct {
	Entity  string `json:"entity_id"`
	State   string
	Changed time.Time `json:"last_changed"`
}

func (c *homeClient) state(entity string) (state homeState) {
	c.T.Helper()
	c.call("/api/states/"+entity, "", &state)
	return state
}

// awaitStates waits until the entities have these states, all at once.
func (c *homeClient) awaitStates(want map[string]string) {
	c.T.Helper()
	lab.Eventually(c.T, "Home Assistant shows the states", systemd.SiteTime, func() error {
		var all []homeState
		if err := c.try("/api/states", "", &all); err != nil {
			return systemd.Paced(err)
		}
		have := map[string]string{}
		for _, s := range all {
			have[s.Entity] = s.State
		}
		for entity, state := range want {
			if have[entity] != state {
				return systemd.Paced(fmt.Errorf("%s is not %q: %q", entity, state, have))
			}
		}
		return nil
	})
}

// do calls an action, such as "switch.turn_on".
func (c *homeClient) do(action, entity string) {
	c.T.Helper()
	c.call("/api/services/"+strings.Replace(action, ".", "/", 1), fmt.Sprintf(`{"entity_id": %q}`, entity), nil)
}

// history returns what the recorder has committed of an entity, oldest first.
func (c *homeClient) history(entity string) []homeState {
	c.T.Helper()
	var states [1][]homeState
	c.call("/api/history/period?minimal_response&no_attributes&filter_entity_id="+entity, "", &states)
	return states[0]
}
