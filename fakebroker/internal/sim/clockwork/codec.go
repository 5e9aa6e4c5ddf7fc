package clockwork

import (
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Encode returns the bytes of a request or response, and adds them to the trace. appendTo is the message's AppendTo.
func (c *Clock) Encode(key wire.Key, version int16, appendTo func([]byte, int16) ([]byte, error)) []byte {
	body, err := appendTo(nil, version)
	if err != nil {
		c.Fail("a message of %s version %d does not encode: %v", key, version, err)
	}
	c.Mix(body)
	return body
}

// DecodeRequest reads the bytes of a request.
func (c *Clock) DecodeRequest(key wire.Key, version int16, body []byte) message.Request {
	req := message.NewRequest(key)
	if err := req.ReadFrom(wire.NewReader(body), version); err != nil {
		c.Fail("a request of %s version %d does not decode: %v", key, version, err)
	}
	return req
}

// DecodeResponse reads the bytes of the response to req.
func (c *Clock) DecodeResponse(req message.Request, version int16, body []byte) message.Response {
	resp := req.NewResponse()
	if err := resp.ReadFrom(wire.NewReader(body), version); err != nil {
		c.Fail("a response of %s version %d does not decode: %v", req.Key(), version, err)
	}
	return resp
}
