package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire"
)

// shareHandlers are the APIs of share groups (KIP-932), and those that brokers send to share coordinators.
var shareHandlers = map[wire.Key]handler{
	wire.KeyShareGroupHeartbeat:        handleShareGroupHeartbeat,
	wire.KeyShareGroupDescribe:         handleShareGroupDescribe,
	wire.KeyShareFetch:                 handleShareFetch,
	wire.KeyShareAcknowledge:           handleShareAcknowledge,
	wire.KeyDescribeShareGroupOffsets:  handleDescribeShareGroupOffsets,
	wire.KeyAlterShareGroupOffsets:     handleAlterShareGroupOffsets,
	wire.KeyDeleteShareGroupOffsets:    handleDeleteShareGroupOffsets,
	wire.KeyInitializeShareGroupState:  handleInitializeShareGroupState,
	wire.KeyReadShareGroupState:        handleReadShareGroupState,
	wire.KeyWriteShareGroupState:       handleWriteShareGroupState,
	wire.KeyDeleteShareGroupState:      handleDeleteShareGroupState,
	wire.KeyReadShareGroupStateSummary: handleReadShareGroupStateSummary,
}

func handleShareFetch(b *Broker, r *request.Request)       { b.ShareFetch.HandleFetch(r) }
func handleShareAcknowledge(b *Broker, r *request.Request) { b.ShareFetch.HandleAcknowledge(r) }
