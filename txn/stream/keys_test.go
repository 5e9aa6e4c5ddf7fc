package stream_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/txn/stream"
)

func TestDeletesPassMapValuesAndNeedNoRepartition(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		app := describe(func(in *stream.Stream[string, string]) {
			changes := in.DeleteIf(func(v string) bool { return v == "delete" })
			stream.MapValues(changes, func(k, v string) (string, bool) { return k + v, v != "skip" }).
				Table("rows").Changes().To("out")
		})
		require.NotContains(t, app.String(), "repartition")
		for _, value := range []any{"1", "skip", "delete", "2", nil} {
			c.send("in", "k", value)
		}
		c.runFor(app, time.Second)

		var got []string
		for _, r := range c.read("out") {
			got = append(got, orNull(r.Value))
		}
		require.Equal(t, []string{"k1", "null", "k2", "null"}, got)
		require.Empty(t, c.warnings())
	})
}

func TestAMapThatMakesAValueOfADeleteIsOneWarning(t *testing.T) {
	for skipsNulls, warnings := range map[bool]int{false: 1, true: 0} {
		inCluster(t, 1, func(t *testing.T, c *cluster) {
			c.run(describe(func(in *stream.Stream[string, string]) {
				stream.Map(in.Table("rows").Changes(), func(r text, emit func(string)) error {
					if !r.Null || !skipsNulls {
						emit(r.Value)
					}
					return nil
				}).To("out")
			}))
			for range 2 {
				c.send("in", "k", "v")
				c.send("in", "k", nil)
				time.Sleep(70 * time.Second)
			}
			require.Len(t, c.log.Lines("row of zeros"), warnings)
		})
	}
}

// The keys of "in" are "owner/item".
func TestRegroupAndJoinForeignGetTheKeysOfRows(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		app := stream.New("app")
		items := textsOf(app, "in").Table("items")
		split := func(key, _ string) (owner, item string) {
			owner, item, _ = strings.Cut(key, "/")
			return owner, item
		}
		lists := stream.RegroupWithKey(items, "lists", split, func(list, item string) string { return list + item },
			func(list, item string) string { return strings.Replace(list, item, "", 1) })
		owner := func(key, _ string) (string, bool) { return key[:3], true }
		named := stream.JoinForeignWithKey(items, textsOf(app, "rows").Table("owners"), "named", owner,
			func(key, value string, name *string) (string, bool) { return inner(key[4:]+value, name) })

		c.send("rows", "ann", "Ann")
		for _, item := range []string{"a", "b", "c"} {
			c.send("in", "ann/"+item, "!")
			time.Sleep(time.Millisecond)
		}
		c.send("in", "ann/b", nil)
		c.run(app)
		time.Sleep(5 * time.Second)

		list, _, err := lists.Get(t.Context(), "ann")
		require.NoError(t, err)
		require.Equal(t, "ac", list)
		row, _, err := named.Get(t.Context(), "ann/c")
		require.NoError(t, err)
		want, _ := inner("c!", new("Ann"))
		require.Equal(t, want, row)
	})
}
