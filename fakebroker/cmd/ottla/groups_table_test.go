package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

func TestASavedTableOfOffsetsUndoesAReset(t *testing.T) {
	k := startBroker(t, fakebroker.Topic("orders", 2))
	k.send(t, "orders", time.Now(), "a", "b", "c")
	k.commit(t, "billing", "orders", 2)
	saved := succeeds(t, "groups", "offsets", "billing")
	restore := func(table string) []string {
		return []string{"groups", "reset-offsets", "billing", "--from-file", fileWith(t, table), "-y"}
	}
	for _, table := range []string{
		succeeds(t, "groups", "lag", "billing"),
		"\nConsumer group 'billing' has no active members.\n\n" +
			"GROUP    TOPIC   PARTITION  CURRENT-OFFSET  LOG-END-OFFSET  LAG  CONSUMER-ID  HOST       CLIENT-ID\n" +
			"billing  orders  0          2               3               1    a,b-1        /10.0.0.1  a,b\n" +
			"billing  orders  1          -               0               -    -            -          -\n",
		"TOPIC   PARTITION  COMMITTED  END  LAG  CLIENT-ID                HOST\n" +
			"orders  0          2          3    1    bill@pod-1 (my client)  /10.0.0.1\n",
		"Topic,Partition,Committed\norders,0,2\n",
		"Topic;Partition;End;Committed;Lag\norders;0;3;2;1\n",
	} {
		k.commit(t, "billing", "orders", 0)
		succeeds(t, restore(table)...)
		require.Equal(t, saved, succeeds(t, "groups", "offsets", "billing"), table)
	}

	for _, header := range []string{"Current offset,New offset", "Committed,Target", "Commit time,Lag", "Start offset,End offset",
		"Committed,End offset", "Offset,Wanted"} {
		require.Contains(t, fails(t, cli.ExitUsage, restore("Topic,Partition,"+header+"\norders,0,1,3\n")...),
			"expected the header [GROUP,]TOPIC,PARTITION,OFFSET")
	}

	const above = ":1: the line may hold offsets, but the header is below it"
	for table, want := range map[string]string{
		"billing orders 0 1 3 2\nGROUP TOPIC PARTITION COMMITTED END LAG\n":              above, // sorted
		"orders,1,0\ntopic,offset,partition\n":                                           above,
		"1;orders;0\noffset;topic;partition\n0;orders;1\n":                               above,
		"orders,0,1\ntopic;partition;offset\norders;1;0\n":                               above, // joined
		"billing orders 0 1 3 2\ntopic,partition,offset\norders,1,0\n":                   above,
		"TOPIC PARTITION COMMITTED END LAG\norders 0           3 2\n":                    ":2: the row has 4 columns, and the header has 5",
		"Topic Partition End offset Lag\norders 0 3 2\n":                                 ":2: the row has 4 columns, and the header has 5",
		"TOPIC PARTITION COMMITTED LAG\norders 0 1 200 2\n":                              ":2: the row has 5 columns, and the header has 4",
		"Topic Name,Partition ID,Offset\norders,0,1\n":                                   "A header must have the columns TOPIC and PARTITION",
		"TOPIC PARTITION OFFSET LAG\norders 0 1 2\ntopic,partition,offset\norders,1,0\n": ":2: the line may hold offsets",
	} {
		require.Contains(t, fails(t, cli.ExitUsage, restore(table)...), want, table)
	}
	require.Equal(t, saved, succeeds(t, "groups", "offsets", "billing"))
}
