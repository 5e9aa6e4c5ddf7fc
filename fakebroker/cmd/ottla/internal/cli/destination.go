package cli

import (
	"errors"
	"reflect"
	"strings"
)

// Destination holds the flags of a second cluster. It takes no variable, and nothing from the first one.
type Destination struct {
	ToBrokers       string            `aliases:"to-bootstrap-server" placeholder:"HOST:PORT,..." help:"Brokers of the target. Default: the cluster of the source."`
	ToRegistry      string            `placeholder:"URL" help:"Schema registry of the target."`
	ToProfile       string            `placeholder:"NAME" help:"Like --profile, for the target."`
	ToCommandConfig string            `placeholder:"FILE" help:"Like --command-config, for the target."`
	ToProperty      map[string]string `placeholder:"KEY=VALUE" mapsep:"none" help:"Like -X, for the target."`
	ToTokenCommand  string            `placeholder:"COMMAND" help:"Like --token-command, for the target."`
}

// Target returns the connection that the flags name, or nil without flags.
func (d Destination) Target() (*Connection, error) {
	if reflect.ValueOf(d).IsZero() {
		return nil, nil
	}
	c := &Connection{Bootstrap: d.ToBrokers, registry: d.ToRegistry, Profile: d.ToProfile,
		CommandConfig: d.ToCommandConfig, Property: d.ToProperty, TokenCommand: d.ToTokenCommand,
		lineOnly: true, changes: true, isTarget: true}
	to, err := c.brokerRoute()
	if err == nil && to.from.origin == fromDefaults {
		err = errors.New("it has no brokers: add --to-brokers HOST:PORT")
	}
	if err != nil {
		return nil, Usagef("the target: %w", targetError{err})
	}
	return c, nil
}

// targetError gives advice in the flags of a Destination. Those of the source would send the target's login there.
type targetError struct{ error }

func (e targetError) Unwrap() error { return e.error }

func (e targetError) Error() string {
	return strings.NewReplacer("--token-command", "--to-token-command", " -X", " --to-property", " -b", " --to-brokers").
		Replace(e.error.Error())
}
