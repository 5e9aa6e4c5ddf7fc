//go:build !purego

package runs_test

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAFunctionValueIsOnePointerThatItsCopiesShare(t *testing.T) {
	require.Equal(t, reflect.TypeFor[*byte]().Size(), reflect.TypeFor[callback]().Size())
	done := noting(1)
	l := listOf(done, done, done)
	require.Equal(t, 1, l.Runs())
}
