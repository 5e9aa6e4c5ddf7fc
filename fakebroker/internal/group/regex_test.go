package group

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRegexMatchesWholeTopicNames(t *testing.T) {
	for pattern, matches := range map[string]bool{
		`\Qplain`: true, `pl.*?`: true, `p|plain`: true, `^plain$`: true, `(?i)PLAIN`: true,
		`plai`: false, `lain`: false, `x*`: false, `\Qpl.in`: false,
	} {
		t.Run(pattern, func(t *testing.T) {
			b := newBench(t, nil)
			join := joinConsumerRequest("g", "a")
			join.SubscribedTopicNames, join.SubscribedTopicRegex = nil, &pattern
			require.Zero(t, b.consumerHeartbeat(join).ErrorCode)
			b.pass(time.Second)
			require.Equal(t, matches, b.m.protocolOf("g").subscribed("plain"))
		})
	}
}
