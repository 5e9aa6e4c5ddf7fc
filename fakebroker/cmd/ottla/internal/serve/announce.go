package serve

import (
	"encoding/json"
	"io"
	"strings"
)

// announcement is the line of --json. Its fields stay for good.
type announcement struct {
	Bootstrap    string `json:"bootstrap,omitempty"` // a node that is only a controller has none
	Control      string `json:"control,omitempty"`
	ControlToken string `json:"control_token,omitempty"`
	Registry     string `json:"registry,omitempty"`
	Console      string `json:"console,omitempty"`
	Metrics      string `json:"metrics,omitempty"`
}

// announce reports that everything accepts requests: with the text, or with --json as one line of JSON.
func (c *Cmd) announce(out io.Writer, text string, addrs []string) {
	if !c.JSON {
		_, _ = io.WriteString(out, text)
		return
	}
	a := announcement{Bootstrap: strings.Join(addrs, ","), Control: c.control.reachableURL(),
		ControlToken: c.control.newToken}
	if c.metrics.listeners != nil {
		a.Metrics = c.metrics.reachableURL() + "/metrics"
	}
	if c.dev != nil {
		a.Registry = c.dev.registry.reachableURL()
	}
	if c.dev != nil && !c.dev.NoConsole {
		a.Console = c.dev.consoleURL()
	}
	_ = json.NewEncoder(out).Encode(a)
}
