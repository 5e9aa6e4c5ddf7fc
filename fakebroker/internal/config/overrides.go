package config

import (
	"fmt"
	"strconv"
	"strings"
)

// PerIPOverrides is the config that gives some hosts a connection limit of their own.
const PerIPOverrides = "max.connections.per.ip.overrides"

// A HostLimit is one entry of PerIPOverrides.
type HostLimit struct {
	Host        string // a name or an IP address
	Connections int
}

// ParseHostLimits parses a value of PerIPOverrides, a list of HOST:NUMBER.
func ParseHostLimits(text string) (all []HostLimit, err error) {
	for _, pair := range SplitList(text) {
		i := strings.LastIndex(pair, ":")
		n, err := strconv.Atoi(strings.TrimSpace(pair[i+1:]))
		if i < 1 || err != nil || n < 0 {
			return nil, fmt.Errorf("%s: %q is not HOST:NUMBER", PerIPOverrides, pair)
		}
		all = append(all, HostLimit{strings.Trim(strings.TrimSpace(pair[:i]), "[]"), n})
	}
	return all, nil
}
