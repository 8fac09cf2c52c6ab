package doctor

import (
	"context"
	"errors"
	"os"
	"strings"

	"github.com/edgeraft/edgeraft/internal/sys/executable"
	"github.com/edgeraft/edgeraft/mqttcomms"
)

// alarmProgram checks the program of on_alarm without raising an alarm.
func alarmProgram(s Subject) []Finding {
	const check = "on_alarm"
	if s.OnAlarm == "" {
		return nil
	}
	switch _, err := executable.Find(s.OnAlarm); {
	case errors.Is(err, os.ErrPermission) && lookAt(s.DataDir).uid != os.Geteuid():
		return []Finding{found(groupFiles, check, Note, "this user may not run it").typing("sudo edgeraft doctor")}
	case err != nil:
		return []Finding{found(groupFiles, check, Error, "%v", err).do("give the path of a program that the agent's user may run; arguments need a script")}
	case s.awaitsRestart():
		return []Finding{found(groupFiles, check, Note, "%s is a program, but the agent may not know it before its restart", s.OnAlarm)}
	}
	return []Finding{found(groupFiles, check, OK, "%s is a program", s.OnAlarm)}
}

// logIn logs in at the broker of a setting, which also names the check.
func logIn(ctx context.Context, s Subject, check string, access mqttcomms.Access) []Finding {
	if len(access.Brokers) == 0 {
		return nil
	}
	x := mqttcomms.ExamineLogin(ctx, access, access.Brokers[0])
	if x.Fault == mqttcomms.NoFault {
		return []Finding{found(groupBroker, check, OK, "%s: logged in within %v", x.Broker, short(x.Took))}
	}
	// The agent's transport may use the same broker with another login, so its status proves nothing.
	f := brokerFinding(x, Subject{asOwner: lookAt(s.DataDir).uid == os.Geteuid()}, x.Err.Error())
	f.Check = check
	f.Remedy = strings.ReplaceAll(f.Remedy, "mqtt.brokers", check)
	switch {
	case x.Fault != mqttcomms.FaultLogin:
	case access.User == "":
		f = f.do("set %s; then type:", access.LoginSettings).typing("sudo systemctl restart edgeraft")
	case access.PasswordFile == "" || access.LoginSettings != "":
		f = f.do("correct the user and the password for %s; on the broker's host a password is set with:", check)
	}
	return []Finding{f}
}
