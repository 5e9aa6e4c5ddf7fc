package client

import (
	"errors"

	"github.com/ottla-kafka/ottla/client/internal/core"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// errRebootstrap does not wrap the error code, which a call in flight would take for the response to its own request.
var errRebootstrap = errors.New("the cluster has requested new connections (REBOOTSTRAP_REQUIRED)")

// closeStaleConnections acts on the error code of a broker's Metadata response. After REBOOTSTRAP_REQUIRED, the same
// names may lead elsewhere (KIP-1102). The connection that has brought the code closes at once, and the others at the
// next good response. Before that, their replacements could reach the old gateway again, and stay there.
func (m *metadata) closeStaleConnections(broker int32, code errcode.Code) {
	source := m.c.existing(broker, core.Metadata)
	anyCall := func(*core.Call) bool { return true }
	switch {
	case code == errcode.RebootstrapRequired:
		m.rebootstrapping = true
		if source != nil {
			source.breakOff(errRebootstrap, anyCall)
		}
	case code == errcode.None && m.rebootstrapping:
		m.rebootstrapping = false
		for _, l := range m.c.activeLinks() {
			if l != source {
				l.breakOff(errRebootstrap, anyCall)
			}
		}
	}
}
