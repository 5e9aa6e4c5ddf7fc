package window

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// TestScripts plays testdata/*.txt, which have the response times of a producer with the defaults and a round trip of 1 ms.
// A line is one request, in three columns:
//
//	when it was sent and when its response came, in ms, and its bytes | what Sender concludes | what pace concludes
//
// This test writes the second column, and TestPaceScripts of producer/internal/machine the third. OTTLA_UPDATE=1 rewrites them;
// run one package at a time.
func TestScripts(t *testing.T) { wiretest.Stories(t, play) }

func play(t *testing.T, script string) string {
	const roundTrip = time.Millisecond
	type request struct {
		sent, responded time.Duration
		bytes           int
	}
	var s Sender
	var earlier []request
	var out strings.Builder
	for line := range strings.Lines(script) {
		columns := strings.Split(line, "|")
		if strings.HasPrefix(line, "#") {
			out.WriteString(line)
			continue
		}
		var r request
		_, err := fmt.Sscan(columns[0], &r.sent, &r.responded, &r.bytes)
		require.NoError(t, err, line)

		all := Sample{Bytes: r.bytes, Took: (r.responded - r.sent) * time.Millisecond}
		own := all
		for _, e := range earlier {
			if e.responded > r.sent {
				all.Bytes += e.bytes
				own.Took = (r.responded - e.responded) * time.Millisecond
			}
		}
		earlier = append(earlier, r)
		s.Add(own, all, roundTrip, 30*time.Second)

		guess := map[int]string{1: "one at a time", 2: "two at once", manyAtOnce: "many at once"}[s.concurrency(own)]
		columns[1] = fmt.Sprintf(" %-13s %5d KiB ", guess, s.Window(roundTrip).Size(2*fullRequest)>>10)
		out.WriteString(strings.Join(columns, "|"))
	}
	return out.String()
}
