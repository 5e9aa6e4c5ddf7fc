package stream_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// The versions of a stored row.
type (
	total        struct{ Cents int64 }
	renamedType  struct{ Cents int64 }
	renamedField struct{ Amount int64 }
	taggedField  struct {
		Amount int64 `json:"Cents"`
	}
	addedField struct{ Cents, Orders int64 }
	ownDecoder struct{ Amount int64 }
)

func (d *ownDecoder) UnmarshalJSON(data []byte) error {
	var both struct{ Cents, Amount int64 }
	err := json.Unmarshal(data, &both)
	d.Amount = both.Cents + both.Amount
	return err
}

// summer adds 10 to a number of the row for each record, and writes the sums as text.
func summer[R any](sum func(*R) *int64) *stream.App {
	return describe(func(in textStream) {
		sums := stream.Fold(in, "sums", func(row R, _ string) R { *sum(&row) += 10; return row })
		stream.MapValues(sums.Changes(), func(_ string, row R) (string, bool) { return fmt.Sprint(*sum(&row)), true }).To("out")
	})
}

func totalSummer() *stream.App   { return summer(func(r *total) *int64 { return &r.Cents }) }
func renamedSummer() *stream.App { return summer(func(r *renamedField) *int64 { return &r.Amount }) }

func (c *cluster) sendHundred() {
	for range 100 {
		c.sendAt("in", "k", "v", time.Now())
	}
}

func (c *cluster) lastSum() string {
	all := c.read("out")
	return string(all[len(all)-1].Value)
}

func TestARenamedFieldIsRefusedAndEachRemedyKeepsTheSum(t *testing.T) {
	for name, next := range map[string]*stream.App{
		"unchanged":        totalSummer(),
		"a renamed type":   summer(func(r *renamedType) *int64 { return &r.Cents }),
		"a tag":            summer(func(r *taggedField) *int64 { return &r.Amount }),
		"an added field":   summer(func(r *addedField) *int64 { return &r.Cents }),
		"a decoder of its": summer(func(r *ownDecoder) *int64 { return &r.Amount }),
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 3, func(t *testing.T, c *cluster) {
				c.sendHundred()
				c.runFor(totalSummer(), time.Second)
				c.sendHundred()
				err := c.run(renamedSummer()).failure(t)
				require.ErrorContains(t, err, `the store "sums" has rows that this program would lose or misread`)
				require.ErrorContains(t, err, `lost the fields ["Cents"] and gained ["Amount"]`)
				require.ErrorContains(t, err, "`json:\"Cents\"`")
				require.Equal(t, "1000", c.lastSum())

				c.runFor(next, time.Second)
				require.Equal(t, "2000", c.lastSum())
				c.runFor(totalSummer(), time.Second) // a rollback starts too
			})
		})
	}
}

func TestFieldsAreRemovedAndAddedInTwoDeploys(t *testing.T) {
	type other struct{ Cents, Refunds int64 }
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		last := summer(func(r *other) *int64 { return &r.Cents })
		c.sendHundred()
		c.runFor(summer(func(r *addedField) *int64 { return &r.Cents }), time.Second)
		require.ErrorContains(t, c.run(last).failure(t), "remove the fields in one deploy, and add the others in the next")
		c.runFor(totalSummer(), time.Second)
		c.sendHundred()
		c.runFor(last, time.Second)
		require.Equal(t, "2000", c.lastSum())
	})
}

// The store is empty when the new version starts, and the old one then writes a row.
func TestATaskChecksTheTypesOfItsLastOwner(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		old := c.run(totalSummer())
		time.Sleep(10 * time.Second)
		next := c.run(renamedSummer())
		time.Sleep(10 * time.Second)
		c.sendHundred()
		time.Sleep(10 * time.Second)
		require.True(t, next.isRunning())
		_ = old.stop()
		require.ErrorContains(t, next.failure(t), `task 0: the store "sums" has rows`)
	})
}

// storesOf has an operator of each kind, with K in its keys and V in its rows.
func storesOf[K comparable, V any]() map[string]func(textStream) {
	typed := func(in textStream) *stream.Stream[K, V] {
		values := stream.MapValues(in, func(string, string) (v V, ok bool) { return v, true })
		return stream.KeyBy(values, "typed", func(V) (k K) { return k })
	}
	hour, last := stream.Windows{Size: time.Hour}, func(_, v V) V { return v }
	return map[string]func(textStream){
		"Table":    func(in textStream) { typed(in).Table("s") },
		"Window":   func(in textStream) { stream.Window(typed(in), "s", hour, last) },
		"Sessions": func(in textStream) { stream.Sessions(typed(in), "s", hour, last, last) },
		"JoinWithin": func(in textStream) {
			right := typed(in)
			left := stream.MapValues(right, func(K, V) (string, bool) { return "", false })
			stream.JoinWithin(left, right, "s", hour, func(*string, *V) (int, bool) { return 0, false })
		},
		"Delay": func(in textStream) {
			typed(in).Delay("s", func(r stream.Record[K, V]) time.Time { return r.Time.Add(time.Hour) })
		},
		"timers": func(in textStream) {
			stream.Process(typed(in), "s", func(r stream.Record[K, V], s *stream.State[int], _ func(int)) error {
				s.Wake = r.Time.Add(time.Hour)
				return nil
			})
		},
	}
}

func TestEachKindOfStoreChecksItsTypes(t *testing.T) {
	type key struct{ Shop, Day int }
	type reordered struct{ Day, Shop int }
	for name, old := range storesOf[key, int64]() {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 1, func(t *testing.T, c *cluster) {
				c.send("in", "k", "v")
				c.runFor(describe(old), 2*time.Second)
				if name != "timers" {
					require.ErrorContains(t, c.run(describe(storesOf[key, float64]()[name])).failure(t),
						"the values were int64, and are now float64")
				}

				next := describe(storesOf[reordered, int64]()[name])
				if name == "Delay" { // it only decodes its keys
					c.runFor(next, time.Second)
					return
				}
				require.ErrorContains(t, c.run(next).failure(t), `the fields were ["Shop" "Day"], and are now ["Day" "Shop"]`)
				c.resetApp()
				c.runFor(next, time.Second)
			})
		})
	}
}

func passer[V any](v V, works bool) *stream.App {
	return describe(func(in textStream) {
		passed := stream.MapValues(in, func(string, string) (V, bool) { return v, true }).Repartition("side")
		stream.Map(passed, func(r stream.Record[string, V], emit func(V)) error {
			if !works {
				return consumer.Unavailable(errors.New("the database is down"))
			}
			emit(r.Value)
			return nil
		}).To("out")
	})
}

func TestARenamedFieldIsRefusedUntilItsRepartitionTopicIsDrained(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		c.send("in", "k", "v")
		c.runFor(passer(total{1}, false), time.Second)
		err := c.run(passer(renamedField{2}, true)).failure(t)
		require.ErrorContains(t, err, `the repartition topic "app-side-repartition" has records that this program would misread`)
		require.ErrorContains(t, err, "stop the old version when it has no lag")

		c.runFor(passer(total{1}, true), time.Second)
		c.send("in", "k", "v")
		c.runFor(passer(renamedField{2}, false), time.Second)
		c.runFor(passer(renamedField{2}, true), time.Second)
		require.Equal(t, []string{`k={"Amount":2}`, `k={"Cents":1}`}, c.lines("out"))
	})
}

func TestAStructForAMapAndAnIntegerForAFloatAreRefused(t *testing.T) {
	type fractional struct{ Cents float64 }
	for want, old := range map[string]func(textStream){
		"a map has become a struct": func(in textStream) {
			stream.Fold(in, "sums", func(map[string]int64, string) map[string]int64 { return map[string]int64{"sum": 1} })
		},
		`a float has become an integer in the field "Cents"`: func(in textStream) {
			stream.Fold(in, "sums", func(fractional, string) fractional { return fractional{0.5} })
		},
	} {
		inCluster(t, 1, func(t *testing.T, c *cluster) {
			c.send("in", "k", "v")
			c.runFor(describe(old), time.Second)
			require.ErrorContains(t, c.run(totalSummer()).failure(t), want)
		})
	}
}

// The repartition topic is empty at the new version's start, but the old one would write more.
func TestARenamedFieldIsRefusedWhileTheOldVersionRuns(t *testing.T) {
	wiretest.LongTest(t)
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		c.send("in", "k", "v")
		old := c.run(passer(total{1}, true))
		time.Sleep(10 * time.Second)
		next := c.run(passer(renamedField{2}, true))
		time.Sleep(time.Minute)
		require.Contains(t, fmt.Sprint(c.warnings()), "waiting until the group")
		c.send("in", "k", "v")
		require.ErrorContains(t, next.failure(t), `another version still runs, and writes records to the repartition topic "app-side-repartition"`)
		require.True(t, old.isRunning())
		_ = old.stop()

		// Members of the same version are no reason, also before their first commit.
		var all []*process
		for range 20 {
			all = append(all, c.run(passer(renamedField{2}, true)))
			time.Sleep(10 * ms)
		}
		c.send("in", "k", "v")
		time.Sleep(2 * time.Minute)
		for _, p := range all {
			require.True(t, p.isRunning())
		}
		require.Equal(t, []string{`k={"Amount":2}`, `k={"Cents":1}`, `k={"Cents":1}`}, c.lines("out"))
	})
}

// A killed instance stays in the group until its session ends.
func TestARenamedFieldStartsWhenAnIdleOldVersionIsGone(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *cluster) {
		c.send("in", "k", "v")
		old := c.run(passer(total{1}, true))
		time.Sleep(10 * time.Second)
		old.kill()
		c.send("in", "k", "v")
		c.runFor(passer(renamedField{2}, true), 2*time.Minute)
		require.Equal(t, []string{`k={"Amount":2}`, `k={"Cents":1}`}, c.lines("out"))
	})
}
