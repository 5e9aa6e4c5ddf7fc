package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire"
)

// dataHandlers are the APIs for records, offsets, log dirs, connections and client metrics.
var dataHandlers = map[wire.Key]handler{
	wire.KeyProduce:              handleProduce,
	wire.KeyFetch:                handleFetch,
	wire.KeyListOffsets:          handleListOffsets,
	wire.KeySaslHandshake:        onBroker(handleSaslHandshake),
	wire.KeyApiVersions:          onBroker(handleApiVersions),
	wire.KeyDeleteRecords:        handleDeleteRecords,
	wire.KeyInitProducerId:       handleInitProducerId,
	wire.KeyOffsetForLeaderEpoch: handleOffsetForLeaderEpoch,
	wire.KeySaslAuthenticate:     onBroker(handleSaslAuthenticate),
	wire.KeyDescribeProducers:    handleDescribeProducers,
	wire.KeyDescribeLogDirs:      handleDescribeLogDirs,
	wire.KeyAlterReplicaLogDirs:  handleAlterReplicaLogDirs,

	wire.KeyGetTelemetrySubscriptions: handleGetTelemetrySubscriptions,
	wire.KeyPushTelemetry:             handlePushTelemetry,
}

func handleFetch(b *Broker, r *request.Request)          { b.Fetch.Handle(r) }
func handleSaslHandshake(b *Node, r *request.Request)    { b.Requests.HandleSaslHandshake(r) }
func handleSaslAuthenticate(b *Node, r *request.Request) { b.Requests.HandleSaslAuthenticate(r) }
