package client_test

import (
	"math"
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
)

func TestTheDefaultBudgetFollowsTheMemoryLimit(t *testing.T) {
	for name, of := range map[string]struct {
		limit  int64
		option client.Option
		want   int64
	}{
		"no limit":                        {limit: math.MaxInt64},
		"a third":                         {limit: 96 << 20, want: 32 << 20},
		"the largest":                     {limit: 765 << 20, want: 255 << 20},
		"more than the client would hold": {limit: 768 << 20},
		"a tiny limit":                    {limit: 1 << 10, want: 8 << 20},
		"turned off":                      {limit: 96 << 20, option: client.MemoryBudget(0)},
		"turned off in the Config":        {limit: 96 << 20, option: func(c *client.Config) { c.MemoryBudget = 0 }},
		"set by the program":              {limit: 96 << 20, option: client.MemoryBudget(1 << 30), want: 1 << 30},
	} {
		t.Run(name, func(t *testing.T) {
			before := debug.SetMemoryLimit(of.limit)
			cl, err := client.New(client.Seeds("localhost:9092"), of.option) // it does not connect
			debug.SetMemoryLimit(before)
			require.NoError(t, err)
			defer cl.Close()
			require.Equal(t, of.want, cl.Config().MemoryBudget)
			require.Equal(t, of.want, cl.Metrics().BudgetLimit)
		})
	}
}
