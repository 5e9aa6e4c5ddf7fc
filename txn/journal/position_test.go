package journal

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The keys are stored, so their form must stay.
func TestPositionKeys(t *testing.T) {
	require.Equal(t, "orders", positionKey("orders", "billing", "billing"))
	require.Equal(t, "orders/audit", positionKey("orders", "audit", "billing"))
	require.Equal(t, "orders/a%2Fb%00%FF", positionKey("orders", groupText("a/b\x00\xff"), "billing"))
	require.Equal(t, "/e50a20a70bddc2d7031ddab8ce14012390e5d360dc5e2f1f129c2c0729f5ec4e",
		positionKey(strings.Repeat("t", 249), "audit", "billing"))
}
