package cowmap_test

import (
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/seam/cowmap"
)

func TestEachVersionKeepsItsEntries(t *testing.T) {
	const keys = 300
	r := rand.New(rand.NewPCG(1, 2))
	versions, models := make([]cowmap.Map[int, int], 1), []map[int]*int{{}}
	for i := range 400 {
		changes, model := map[int]*int{}, maps.Clone(models[i])
		for range r.IntN(4) {
			key := r.IntN(keys)
			changes[key] = nil
			delete(model, key)
			if r.IntN(4) > 0 {
				model[key] = new(i)
				changes[key] = model[key]
			}
		}
		versions, models = append(versions, versions[i].With(changes)), append(models, model)
	}
	for i, m := range versions {
		yielded := 0
		for key, v := range m.All() {
			yielded++
			if v == nil || v != models[i][key] {
				t.Fatalf("version %d yields a wrong value for %d", i, key)
			}
		}
		require.Len(t, models[i], yielded)
		for key := range keys {
			if m.Get(key) != models[i][key] {
				t.Fatalf("version %d has a wrong value for %d", i, key)
			}
		}
	}
}
