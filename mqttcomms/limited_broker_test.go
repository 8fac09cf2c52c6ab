package mqttcomms

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/edgeraft/edgeraft/internal/test/testenv"
)

// The doctor and the agent come to the same result, and name the cause.
func TestLimitedMosquitto(t *testing.T) {
	for setting, want := range map[string]string{
		"max_qos 0":              "<nil>",
		"retain_available false": "does not retain messages",
		"allow_anonymous false":  "not authorized",
	} {
		t.Run(setting, func(t *testing.T) {
			address := testenv.Address(t)
			startMosquitto(t, address, setting)
			access := Access{Brokers: []string{"mqtt://" + address}}
			eventually(t, "the examination says "+want, func() error {
				if x := Examine(t.Context(), access, "default")[0]; !strings.Contains(fmt.Sprint(x.Err), want) {
					return fmt.Errorf("%+v", x)
				}
				return nil
			})
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			set := RetainedSet{Access: access, ClientID: "set", Available: "up", Filter: "own/+", Logger: slog.New(slog.DiscardHandler)}
			set.Report = func(err error, refused bool) {
				if !strings.Contains(fmt.Sprint(err), want) || refused != (err != nil) {
					t.Errorf("the set reports %v, refused: %v", err, refused)
				}
				cancel()
			}
			sets := make(chan map[string]string, 1)
			sets <- map[string]string{"up": "online"}
			set.Run(ctx, sets)
		})
	}
}

func TestPasswordFilesOfEditors(t *testing.T) {
	for _, text := range []string{"a b ", "a b \n\n", "\ufeff\r\na b \r\n\r\n", "\xff\xfea\x00 \x00b\x00 \x00\r\x00\n\x00"} {
		password, _, err := Access{PasswordFile: writeFile(t, text, 0o600)}.read()
		if err != nil || string(password) != "a b " {
			t.Errorf("%q: %q, %v", text, password, err)
		}
	}
}
