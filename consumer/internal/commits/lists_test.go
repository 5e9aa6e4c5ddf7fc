package commits

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestTheRoomOfAList(t *testing.T) {
	assert.Equal(t, 4096, ListRoom(12, 0))
	assert.LessOrEqual(t, 260*ListRoom(260, 0), 512<<10, "Kafka would refuse the whole commit")
	assert.Equal(t, 1024, ListRoom(12, 1025), "as on Event Hubs")
}
