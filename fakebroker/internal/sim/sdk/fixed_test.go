//go:build explore

package sdk

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// These seeds drew programs that failed, and that the sample does not have.
func TestSeedsOfFixedFaults(t *testing.T) {
	for fault, seeds := range map[string][]uint64{
		"Stuck while UntilEnd waits for its retry topics": {301762},
		"a topic is replaced before its first record":     {109958},
		"an outage outlasts the Typed that met it":        {304083},
		"a revocation hides a hung handler":               {303510},
		"Stuck retry topics just after an outage":         {101140},
		"an abort while a partition is given up":          {6118, 7222, 8514, 10476},
		"offsets of a deleted topic are retried":          {12698, 15961},
		"a move to the new topic overtakes old records":   {9201},
		"a topic is replaced during validation":           {4198},
		"no broker was ever reached":                      {2110, 14712},
		"the leader of a partition that is paused moves":  {3220, 6912},
		"UntilEnd and a replaced topic":                   {9991, 15218},
		"UntilEnd fetches behind its ends":                {1573, 1948, 6745},
		"Close while a loop asks for its ends":            {17758},
		"Pipe ends before its abort":                      {4461, 7772},
		"a commit is applied late":                        {7147},
		"a plain commit overtakes a transaction":          {14797},
		"a partition cannot start":                        {15555},
		"Run waits for a letter that it has given up":     {104905, 107193},
		"a queue without partitions":                      {105421},
		"a static member stalls in a rebalance":           {105609},
		"a pattern finds a topic again":                   {106925},
		"a topic grows while a static leader is away":     {102286},
		"a member without partitions":                     {1290, 6071},
		"a ctx ends with the acknowledgement":             {16395},
		"a follower loses its log start inside a batch":   {19340},
		"young records expire with their batch":           {315, 200136},
		"nothing arrives on a thin link":                  {200198, 200238},
		"an invalid record fails its batch":               {200225},
		"a queued request reaches a recreated topic":      {200054},
		"a slow response is not reported":                 {200142, 200447},
		"a batch overtakes another in a new topic":        {203173},
		"a batch in doubt has an oversized record":        {202273},
		"a slow response comes from a follower":           {203542},
		"an outage ends on a thin link":                   {201342},
		"a transaction begins after the last step":        {203865},
		"an outage hides a new partition":                 {204435},
		"an outage ends for the retry topics":             {300990},
		"a Poll after a long pause":                       {300089},
		"Serve ends before it has passed on a halt":       {303290},
		"a partition halts before Serve has its handler":  {304900},
		"Stuck records after the end of UntilEnd":         {304861},
		"an abort undoes a Seek":                          {104707},
		"a pipe loses its partition in an outage":         {108267},
	} {
		for _, seed := range seeds {
			require.Nil(t, runSeed(t, seed, draw(seed)).finding, "%s: seed %d", fault, seed)
		}
	}
}
