package config

import (
	"errors"
	"fmt"
	"regexp"

	"github.com/edgeraft/edgeraft/mqttcomms"
)

// Login is the login of Home Assistant's publisher or of the bridge. Without a user, another login for the same broker applies.
type Login struct {
	User         string
	PasswordFile string
}

// replace returns the access with this login, if it is set. Where there is no login at all, errors name this one.
func (l Login) replace(a mqttcomms.Access, settings string) mqttcomms.Access {
	if l.User != "" || a.User == "" {
		a.LoginSettings = settings
	}
	if l.User != "" {
		a.User = l.User
		a.Password = ""
		a.PasswordFile = l.PasswordFile
	}
	return a
}

func (l Login) checkUser(passwordKey string) error {
	if l.User == "" && l.PasswordFile != "" {
		return fmt.Errorf("is empty, but there is a password (%s); set it", passwordKey)
	}
	return nil
}

func checkHomeUser(c *Config) error {
	return c.HomeAssistantLogin.checkUser("home_assistant_password_file")
}
func checkHomePassword(c *Config) error   { return checkOptionalPath(c.HomeAssistantLogin.PasswordFile) }
func checkBridgeUser(c *Config) error     { return c.Bridge.Login.checkUser("bridge.password_file") }
func checkBridgePassword(c *Config) error { return checkOptionalPath(c.Bridge.Login.PasswordFile) }

var secondURL = regexp.MustCompile(`(?i)://.*[,;\s](mqtts?|wss?)://`)

// checkOneURL refuses several URLs where one is wanted. All up to the last @ would be sent to the last host as a login.
func checkOneURL(key string, value any, text string) error {
	items, _ := value.([]any)
	if (key == "home_assistant" || key == "bridge.broker") && (len(items) > 1 || secondURL.MatchString(text)) {
		return errors.New("names several brokers; give one URL")
	}
	return nil
}

// loginInURL also matches a login that a message has cut off behind its colon, up to the closing quote.
var loginInURL = regexp.MustCompile(`://.*@|://[^\s":/]*:[^"]*"`)

// withoutLogins hides the logins in an error that quotes a mistyped or misplaced URL.
func withoutLogins(err error) error {
	hidden := loginInURL.ReplaceAllStringFunc(err.Error(), func(login string) string { return "://…" + login[len(login)-1:] })
	if hidden == err.Error() {
		return err
	}
	return errors.New(hidden)
}
