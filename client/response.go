package client

import "github.com/ottla-kafka/ottla/wire"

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
