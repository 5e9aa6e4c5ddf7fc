package shapes_test

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/interop/internal/shapes"
)

func TestValuesAreJSONNearTheirSize(t *testing.T) {
	for shape, times := range map[shapes.Shape]float64{shapes.Orders: 1, shapes.Parcels: 1.8} {
		for _, size := range []int{200, 1000, 10_000} {
			values, sum := shape.Values(400, size), 0
			for _, value := range values {
				require.True(t, json.Valid(value), "%s", value)
				sum += len(value)
			}
			assert.InDelta(t, times*float64(size), sum/len(values), float64(50+size/10), "%s of %d bytes", shape, size)
		}
	}
}

func TestOnlyOrdersRepeatTheirKeys(t *testing.T) {
	keys := func(shape shapes.Shape, unique bool) int {
		all := map[string]bool{}
		for i := range 30_000 {
			all[string(shape.Key(i, unique))] = true
		}
		return len(all)
	}
	assert.Equal(t, 10_000, keys(shapes.Orders, false))
	assert.Equal(t, 30_000, keys(shapes.Orders, true))
	assert.Equal(t, 30_000, keys(shapes.Parcels, false))
}
