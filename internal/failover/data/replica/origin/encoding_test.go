package origin

import "testing"

func TestPhasesOfFormat1(t *testing.T) {
	for fields, want := range map[string]Phase{
		`"unique":true`:                            Foreign,
		`"unique":true,"tainted":true`:             Tainted,
		`"filling":true`:                           Filling,
		`"whole":true`:                             Following,
		`"whole":true,"unique":true`:               Diverged,
		`"whole":true,"author":true`:               HandedOver,
		`"whole":true,"author":true,"unique":true`: Authoring,
	} {
		if s, err := Decode([]byte(`{"format":1,` + fields + "}")); s.Phase != want || s.Whole != want.Whole() {
			t.Errorf("%s: %+v, %v", fields, s, err)
		}
	}
}
