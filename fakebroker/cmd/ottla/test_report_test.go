package main

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/seedtest"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replay/seeds"
)

func TestCtrlCKeepsTheSeedsThatHaveFailed(t *testing.T) {
	var out strings.Builder
	s := seedtest.NewReport(&seedtest.Cmd{KeepGoing: true, Parallel: 1}, cli.Streams{Out: &out, Err: &out})
	for _, seed := range []uint64{7, 19, 23} {
		s.Add(seeds.Run{Test: seeds.Test{Name: "TestShip"}, Seed: seed, Result: seeds.Result{Failed: true}})
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	require.ErrorIs(t, s.Run(ctx, nil, 24, 100), context.Canceled)
	require.Regexp(t, `(?s)TestShip with seed 7.*first: 19 23.*ottla test --seed 7`, out.String())
}
