package channel

import (
	"context"
	"encoding/binary"
	"fmt"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// versions holds the lowest and highest version of each API that the peer supports.
type versions map[wire.Key][2]int16

// of returns the newest version of an API that both sides support.
func (v versions) of(k wire.Key) (int16, error) {
	low, _, known := wire.Versions(k)
	theirs, served := v[k]
	if !known || !served {
		return 0, fmt.Errorf("%w: the other side does not serve %s", wire.ErrUnsupportedVersion, k)
	}
	version := min(wire.LatestStable(k), theirs[1])
	if version < max(low, theirs[0]) {
		return 0, fmt.Errorf("%w: %s is served in versions %d to %d there, and known from %d to %d here", wire.ErrUnsupportedVersion, k, theirs[0], theirs[1],
			low, wire.LatestStable(k))
	}
	return version, nil
}

// SoftwareName is the client software name that a node sends in ApiVersions. The SDK sends a different one.
const SoftwareName = "ottla"

// negotiateVersions fetches the peer's API versions. A peer that does not support our version of ApiVersions names
// those that it does (KIP-511), and the request is sent again.
func (cn *connection) negotiateVersions(ctx context.Context) (versions, error) {
	req := message.NewApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = SoftwareName, "1"
	_, high, _ := wire.Versions(req.Key())
	cn.versions = versions{req.Key(): {0, high}}
	for range 2 {
		resp, again, err := cn.requestVersions(ctx, req)
		if err != nil {
			return nil, err
		}
		if !again {
			return served(resp), nil
		}
		cn.versions = served(resp)
		if len(cn.versions) == 0 {
			cn.versions = versions{req.Key(): {0, 0}}
		}
	}
	return nil, fmt.Errorf("%w: no version of ApiVersions", wire.ErrUnsupportedVersion)
}

// requestVersions sends one ApiVersions request. again means that the peer rejected its version and listed the
// supported ones.
func (cn *connection) requestVersions(ctx context.Context, req *message.ApiVersionsRequest) (resp *message.ApiVersionsResponse, again bool, err error) {
	frame, version, err := cn.encode(req)
	if err != nil {
		return nil, false, err
	}
	reply, err := cn.exchange(ctx, frame)
	if err != nil {
		return nil, false, err
	}
	if len(reply) >= 6 && errcode.Code(binary.BigEndian.Uint16(reply[4:])) == errcode.UnsupportedVersion {
		version, again = 0, true // this error is always encoded in version 0
	}
	r, err := decode(reply, req, version, cn.sent)
	if err != nil {
		return nil, false, err
	}
	resp = r.(*message.ApiVersionsResponse)
	if code := errcode.Code(resp.ErrorCode); code != errcode.None && !again {
		return nil, false, fmt.Errorf("ApiVersions: %w", code)
	}
	return resp, again, nil
}

func served(resp *message.ApiVersionsResponse) versions {
	v := make(versions, len(resp.ApiKeys))
	for _, k := range resp.ApiKeys {
		v[wire.Key(k.ApiKey)] = [2]int16{k.MinVersion, k.MaxVersion}
	}
	return v
}
