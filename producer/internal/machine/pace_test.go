package machine

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// TestPaceScripts writes the third column of the window's scripts, so that each shows both guesses about its broker.
// TestScripts of that package describes them.
func TestPaceScripts(t *testing.T) {
	t.Chdir("../../../client/internal/window")
	wiretest.Stories(t, playPace)
}

func playPace(t *testing.T, script string) string {
	var p pace
	var lastResponse int64
	var out strings.Builder
	for line := range strings.Lines(script) {
		columns := strings.Split(line, "|")
		if strings.HasPrefix(line, "#") {
			out.WriteString(line)
			continue
		}
		var sent, responded int64
		var r Request
		_, err := fmt.Sscan(columns[0], &sent, &responded, &r.Size)
		require.NoError(t, err, line)

		r.sentAt = time.UnixMilli(sent)
		if sent >= lastResponse { // only a request on an idle connection changes the guess when it is sent
			p.sent(r.sentAt, 0)
		}
		p.ended(time.UnixMilli(responded), &r)
		lastResponse = responded
		fmt.Fprintf(&out, "%s|%s| %s\n", columns[0], columns[1], p.guess())
	}
	return out.String()
}

// guess names the case of smallRequestAt.
func (p *pace) guess() string {
	switch {
	case p.alone == 0:
		return "not slow"
	case p.queuesUp():
		return "one at a time"
	case p.overlaps:
		return "many at once"
	}
	return "not known"
}
