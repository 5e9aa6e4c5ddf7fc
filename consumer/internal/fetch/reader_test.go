package fetch

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
)

// overtaken is a context that runs a function just after Err has found it alive.
type overtaken struct {
	context.Context
	then func()
}

func (c *overtaken) Err() error {
	err := c.Context.Err()
	if then := c.then; then != nil {
		c.then = nil
		then()
	}
	return err
}

// The consumer is closed while a loop is leaving. One of the two must return the partly read chunk to the client's budget.
func TestACloseDuringLeaveFreesTheChunk(t *testing.T) {
	alive, cancel := context.WithCancel(t.Context())
	defer cancel()
	ctx := &overtaken{Context: alive}
	d := &Driver{ctx: ctx, account: account{budget: new(seam.Budget).ForFetching()}}
	r := NewReader(d, new(atomic.Bool))
	require.True(t, r.Enter())
	r.cur = &Reading{item: &item{}, Cell: newCell(machine.TopicPartition{}), Chunk: &machine.Chunk{Owner: d.newResponse(0, 100)}}
	ctx.then = func() {
		cancel()
		r.Abandon()
	}
	r.Leave()
	used, _ := d.budget.Used()
	require.Zero(t, used)
	require.False(t, r.Entered())
}
