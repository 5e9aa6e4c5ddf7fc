package client

import "github.com/ottla-kafka/ottla/client/internal/core"

// Via is the same target over the connection of another purpose.
func (t Target) Via(p core.Purpose) Target { t.purpose = p; return t }
