package admin_test

import (
	"sort"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client/seam/aside"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/txn"
)

const outputRepeats = "their output will be repeated"

func (g *asideGroup) list() *aside.List {
	p := g.lag()
	list, err := aside.Parse(p.Committed, p.Metadata)
	require.NoError(g, err)
	return list
}

// transactional returns the group's list as Transform would have committed it.
func (g *asideGroup) transactional() *aside.List {
	list := g.list()
	list.Transactional = true
	return list
}

func (g *asideGroup) textOf(list *aside.List) string {
	text, whole := list.Text(aside.MaxText)
	require.True(g, whole)
	return text
}

func (g *asideGroup) commit(offset int64, list *aside.List) {
	_, err := g.adm.AlterGroupOffsets(g.Context(), "billing",
		map[admin.TopicPartition]admin.NewOffset{tp("orders", 0): {Offset: offset, Metadata: g.textOf(list)}})
	require.NoError(g, err)
}

func TestAResetKeepsTheMarkOrSaysThatOutputRepeats(t *testing.T) {
	for name, c := range map[string]struct {
		to            admin.Where
		kept, repeats bool
	}{
		"current":  {to: admin.Committed, kept: true},
		"forward":  {to: admin.ShiftBy(14), kept: true},
		"latest":   {to: admin.Latest},
		"back":     {to: admin.ShiftBy(-1), repeats: true},
		"offset":   {to: admin.AtOffset(2), repeats: true},
		"earliest": {to: admin.Earliest, repeats: true},
		"time":     {to: admin.At(time.Unix(1, 0)), repeats: true},
	} {
		withAsideGroup(t, name, func(g *asideGroup) {
			plan, err := g.adm.PlanReset(g.Context(), "billing", c.to)
			require.NoError(g, err)
			require.NotContains(g, plan.String(), "output", "the finished records of Run have none")

			list := g.transactional()
			g.commit(5, list)
			require.True(g, g.lag().SetAside)
			require.EqualValues(g, 6, g.lag().Lag)
			plan, err = g.adm.ResetGroupOffsets(g.Context(), "billing", c.to)
			require.NoError(g, err)
			for _, text := range []string{plan.String(), g.log.String()} {
				if c.repeats {
					require.Contains(g, text, outputRepeats)
				} else {
					require.NotContains(g, text, outputRepeats)
				}
			}
			require.Equal(g, c.kept, aside.IsTransactional(g.lag().Metadata))
			require.Equal(g, list.From(plan.Rows[0].Offset), g.list())
		})
	}
}

func TestDroppingAMarkedListThatIsNotValidRepeatsOutput(t *testing.T) {
	withAsideGroup(t, "of another offset", func(g *asideGroup) {
		g.commit(6, g.transactional())
		plan, err := g.adm.PlanReset(g.Context(), "billing", admin.Committed)
		require.NoError(g, err)
		require.Contains(g, plan.Rows[0].Note(), outputRepeats+": the list was written for offset 5")
	})
}

func TestAReplaySaysThatOutputRepeats(t *testing.T) {
	withAsideGroup(t, "at the log's start", func(g *asideGroup) {
		g.commit(5, g.transactional())
		_, err := g.adm.DeleteRecords(g.Context(), map[admin.TopicPartition]int64{tp("orders", 0): 5})
		require.NoError(g, err)
		plan, err := g.adm.PlanReset(g.Context(), "billing", admin.Earliest)
		require.NoError(g, err)
		require.Contains(g, plan.Rows[0].Note(), "from offset 5 to 49 are processed again, and "+outputRepeats)
		require.EqualValues(g, 45, plan.Rows[0].Lag())
		require.Less(g, plan.Rows[0].LagBefore(), int64(10))
	})
}

// The offset 128 takes one byte more than 127.
func TestAFullMarkedListIsCutOnlyAsALastResort(t *testing.T) {
	for name, attempts := range map[string]int{"with attempts to give up": 1, "without": 0} {
		withAsideGroup(t, name, func(g *asideGroup) {
			for range 80 {
				g.write("orders")
			}
			list := g.transactional()
			list.Start, list.End, list.Waiting = 127, 4000, 3500
			list.Entries = []aside.Entry{{Offset: 127, Keyed: true}, {Offset: 129, Attempts: attempts}}
			entries := list.Entries
			for len(entries) < int(list.Waiting) {
				entries = append(entries, aside.Entry{Offset: int64(128 + len(entries))})
			}
			tooMany := sort.Search(len(entries), func(n int) bool {
				list.Entries = entries[:n]
				_, whole := list.Text(aside.MaxText)
				return !whole
			})
			require.Less(g, tooMany, len(entries))
			list.Entries = entries[:tooMany-1]
			g.commit(127, list)

			plan, err := g.adm.ResetGroupOffsets(g.Context(), "billing", admin.ShiftBy(1))
			require.NoError(g, err)
			require.True(g, g.list().Transactional)
			if attempts == 0 {
				require.Contains(g, plan.Rows[0].Note(), "do not fit, so the records after them are processed again, and "+outputRepeats)
				return
			}
			require.NotContains(g, plan.Rows[0].Note(), outputRepeats)
			require.Equal(g, list.End, g.list().End)
			require.Len(g, g.list().Entries, len(list.Entries))
		})
	}
}

func TestAResetKeepsTheListOfATransactionThatIsEnding(t *testing.T) {
	withAsideGroup(t, "it finishes offset 18", func(g *asideGroup) {
		list := g.transactional()
		g.commit(5, list)
		list.Entries = list.Entries[:1]
		s, err := txn.New(g.Context(), g.cl, "billing")
		require.NoError(g, err)
		defer s.Close()
		tx, err := s.Begin(g.Context())
		require.NoError(g, err)
		require.NoError(g, tx.SendOffsets(g.Context(), "billing", groupmember.Generation{},
			map[groupmember.TopicPartition]groupmember.Offset{{Topic: "orders"}: {At: 5, Metadata: g.textOf(list)}}))
		time.AfterFunc(3*time.Second, func() { _ = tx.Commit(g.Context()) }) // the list shows its success

		_, err = g.adm.ResetGroupOffsets(g.Context(), "billing", admin.AtOffset(6))
		require.NoError(g, err)
		time.Sleep(5 * time.Second)
		require.Equal(g, list.From(6), g.list())
	})
}
