package topics_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer/internal/topics"
)

// Config.Validate accepts each valid expression, and consumer.New relies on that.
func TestPatternMayEndInsideAQuote(t *testing.T) {
	s, err := topics.Matching(`log-.*|\Qa.b`, []string{`\Qlog-old`}, true)
	require.NoError(t, err)
	for name, has := range map[string]bool{"log-1": true, "a.b": true, "axb": false, "a.bc": false, "log-old": false} {
		require.Equal(t, has, s.Has(name), name)
	}

	_, err = topics.Matching(`a\`, nil, true)
	require.Error(t, err)
}
