package format

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func shapeFor[T any]() string { return For[T](&Set{}, "t").Format.Shape() }

// Commits have the hash of a shape, so another text would warn of a change that is none.
func TestShapeDescribesTheJSONOfAType(t *testing.T) {
	type base struct{ ID string }
	type order struct {
		base
		Cents  int32 `json:"cents,omitempty"`
		Lines  []*struct{ Share float32 }
		Tags   map[string]bool
		At     time.Time
		Hidden int `json:"-"`
	}
	require.Equal(t, `JSON {"At":method,"ID":string,"Lines":[{"Share":float}],"Tags":{*:bool},"cents":integer}`, shapeFor[order]())
	require.NotEqual(t, shapeFor[int32](), shapeFor[int64]())

	type tree struct{ Left, Right *tree }
	require.Less(t, len(shapeFor[tree]()), 5000)
}
