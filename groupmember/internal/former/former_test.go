package former

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// A classic member has sent its JoinGroup before it looks for the former ones.
func TestARestartMayHaveAnotherAddress(t *testing.T) {
	old, own := Member{ID: "old", ClientID: "pod", Host: "/10.0.0.1"}, Member{ID: "own", ClientID: "pod", Host: "/10.0.0.2"}
	ids, _ := Choose([]Member{old, own}, "pod", []string{"own"})
	assert.Equal(t, []string{"old"}, ids)

	old.MayReturn, own.MayReturn = true, true
	ids, hosts := Choose([]Member{old, own}, "pod", nil)
	assert.Empty(t, ids)
	assert.Empty(t, hosts, "a clean deploy of static members causes no warning")
}
