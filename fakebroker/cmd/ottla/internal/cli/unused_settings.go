package cli

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
)

// unusedSetting matches the lines of Config.Lint that are about settings without effect.
var unusedSetting = lazy.Regexp(`ignored|left out|does not encrypt|only that counts`)

// warnOfUnusedSettings prints the client's warnings about properties that have no effect. Commands discard the client's
// log, and its advice for services would be noise at every call.
func (s *Session) warnOfUnusedSettings() {
	cfg := s.Client.Config()
	for _, line := range cfg.Lint() {
		if unusedSetting().MatchString(line) {
			s.Notef("%s", WithoutGo(line))
		}
	}
}
