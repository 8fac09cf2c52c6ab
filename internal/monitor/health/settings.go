package health

import (
	"slices"

	"github.com/edgeraft/edgeraft/app/api"
	"github.com/edgeraft/edgeraft/internal/sys/format"
)

const codeSettingsChanged = "settings_changed"

func settingsChanged(f *Facts) []found {
	keys := f.Device.SettingsChanged
	if len(keys) == 0 {
		return nil
	}
	return f.one("The settings of "+f.self()+" have changed.", "The agent needs a restart to apply "+listSome(keys)+".", "sudo systemctl restart edgeraft")
}

func settingsInvalid(f *Facts) []found {
	return f.when(f.Device.SettingsProblem != "", "The settings of "+f.self()+" have an error, so its agent would not start again.",
		"The reason: "+format.Printable(f.Device.SettingsProblem), "sudo edgeraft doctor   (on "+f.self()+"; it lists all errors)")
}

// OwnSettingsChanged returns the finding that the agent which gave a status runs on older settings than its file.
func OwnSettingsChanged(s api.Status) (_ api.Finding, changed bool) {
	i := slices.IndexFunc(s.Findings, func(x api.Finding) bool { return isOwnSettingsChanged(s, x) })
	if i < 0 {
		return api.Finding{}, false
	}
	return s.Findings[i], true
}

func isOwnSettingsChanged(s api.Status, x api.Finding) bool {
	return x.Code == codeSettingsChanged && x.Device == Labelled(s).Node.Name
}
