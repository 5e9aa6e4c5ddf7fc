package client

import (
	"github.com/ottla-kafka/ottla/client/internal/core"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// stripHeader returns the body of a response: what follows the correlation id and, in flexible versions, the header's
// tagged fields.
func stripHeader(frame []byte, k wire.Key, version int16) ([]byte, error) {
	_, header := wire.HeaderVersions(k, version)
	if header == 0 {
		return frame[4:], nil
	}
	if len(frame) > 4 && frame[4] == 0 { // no tagged fields; Kafka defines none so far
		return frame[5:], nil
	}
	var r wire.Reader
	r.Reset(frame)
	if _, err := wire.ReadResponseHeader(&r, k, version); err != nil {
		return nil, err
	}
	return r.Rest(), nil
}

// decode reads the body of a broker's reply into resp.
func (c *Client) decode(broker int32, reply core.Reply, resp message.Response) error {
	if err := resp.ReadFrom(wire.NewReader(reply.Body), reply.Version); err != nil {
		return c.brokerError(resp.Key(), broker, protocolError(err), "")
	}
	return nil
}
