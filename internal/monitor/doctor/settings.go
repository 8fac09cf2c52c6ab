package doctor

import "github.com/edgeraft/edgeraft/internal/monitor/health"

// judgeSettings comes before all other findings, because those judge the file and not the running agent.
func judgeSettings(s Subject) []Finding {
	if s.Status == nil {
		return nil
	}
	x, changed := health.OwnSettingsChanged(*s.Status)
	if !changed {
		return nil
	}
	f := found(groupAgent, "settings", Warning, "%s Restart the agent.", x.Text)
	f.Command = x.Next
	return []Finding{f}
}

// awaitsRestart reports whether the running agent may lack a setting of the file.
func (s Subject) awaitsRestart() bool { return len(judgeSettings(s)) > 0 }
