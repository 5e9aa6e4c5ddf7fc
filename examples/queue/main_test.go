//go:build explore || examples

package main

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOnlyTheDeadlyJobIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		var out strings.Builder
		require.NoError(t, run(ctx, &out))
		require.Equal(t, "199 of 200 jobs are done\njob 77 is in dlq.jobs after 5 deliveries\n", out.String())
	})
}
