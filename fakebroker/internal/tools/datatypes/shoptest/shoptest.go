// Package shoptest has generated Protobuf code and its sources, for the tests of the command and the console.
//
// After a change, run this in testdata/proto:
//
//	protoc --go_out=../.. --go_opt=module=PATH_OF_THIS_PACKAGE shop/*/*.proto
//	protoc --include_imports -o ../protoc.pb shop/v1/order.proto
//	buf build -o ../buf.binpb --exclude-source-info
package shoptest

import (
	"embed"
	"fmt"
	"io/fs"
	"math"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"
)

//go:embed testdata
var testdata embed.FS

// Files returns a new directory with proto/shop/v1/order.proto, its import, and the descriptor sets protoc.pb and
// buf.binpb.
func Files(t testing.TB) (dir string) {
	dir = t.TempDir()
	files, err := fs.Sub(testdata, "testdata")
	require.NoError(t, err)
	require.NoError(t, os.CopyFS(dir, files))
	return dir
}

// NewOrder returns the nth order. No float64 holds its id.
func NewOrder(n int, shipTo string) *Order {
	o := &Order{Id: math.MaxUint64 - uint64(n), ShipTo: shipTo, State: Order_State(1 + n%2),
		Lines:   []*Order_Line{{Item: fmt.Sprint("pen-", n), Price: &Money{Currency: "EUR", Cents: math.MinInt64 + int64(n)}}, {Item: "ink"}},
		Points:  map[string]int64{"bonus": 1<<53 + 1, "spent": int64(-n)},
		Placed:  timestamppb.New(time.Date(2026, 1, 31, 9, n, 0, 123456789, time.UTC)),
		Payment: &Order_Card{Card: "visa"}}
	if n%2 == 1 {
		o.Payment = &Order_Cash{Cash: &Money{}}
	}
	return o
}

// Bytes returns a message as generated code writes it.
func Bytes(t testing.TB, m proto.Message) []byte {
	b, err := proto.Marshal(m)
	require.NoError(t, err)
	return b
}

// RequireEqual fails the test unless generated code reads data as want.
func RequireEqual(t testing.TB, want *Order, data []byte) {
	t.Helper()
	got := &Order{}
	require.NoError(t, proto.Unmarshal(data, got))
	require.True(t, proto.Equal(want, got), "want %v\n got %v", want, got)
}
