//go:build explore || examples

package main

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

func TestTheTimeline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		require.NoError(t, run(t.Context(), &out))
		t.Log("\n" + out.String())
		require.Regexp(t, `(?s) 1\.0 s  broker \d has ended.* is fenced.* is the leader.* is in sync.*30 orders were sent, and the topic has 30\n$`, out.String())
		require.Contains(t, out.String(), "is acknowledged after")
	})
}
