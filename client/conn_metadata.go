package client

import (
	"encoding/binary"

	"github.com/ottla-kafka/ottla/client/internal/machine"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// requestBrokers requests metadata without topics, on a connection that no link serves yet. No goroutine frames its
// requests or reads its responses then, so this function does both. The caller must be the connection's only user.
func (c *conn) requestBrokers(version int16) (*message.MetadataResponse, error) {
	req := message.NewMetadataRequest()
	req.Topics = []message.MetadataRequestTopic{} // empty means no topics; nil would mean all
	corr := c.nextCorr
	c.nextCorr++
	frame := wire.AppendRequestHeader(make([]byte, 4, 64), wire.KeyMetadata, version, corr, &c.l.c.cfg.ClientID)
	frame, err := req.AppendTo(frame, version)
	if err != nil {
		return nil, err
	}
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))

	frame, err = c.exchange(frame)
	if err != nil {
		return nil, err
	}
	if got := int32(binary.BigEndian.Uint32(frame)); got != corr {
		return nil, protocolError(&machine.CorrelationError{Want: corr, Got: got, Key: wire.KeyMetadata})
	}
	body, err := stripHeader(frame, wire.KeyMetadata, version)
	if err != nil {
		return nil, protocolError(err)
	}
	resp := &message.MetadataResponse{}
	if err := resp.ReadFrom(wire.NewReader(body), version); err != nil {
		return nil, protocolError(err)
	}
	return resp, nil
}
