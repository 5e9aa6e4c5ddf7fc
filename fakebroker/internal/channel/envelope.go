package channel

import (
	"fmt"
	"strings"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A Client identifies the sender of a request that a broker forwards to the active controller.
//
//	Envelope  RequestData        header and body, as the client sent them
//	          RequestPrincipal   version (2 bytes), DefaultPrincipalData
//	          ClientHostAddress  4 or 16 bytes
type Client struct {
	Principal     string // type and name, such as User:alice
	Address       []byte // 4 or 16 bytes
	ClientID      *string
	CorrelationID int32
	Version       int16 // of the request and its response
}

// wrap puts a request of the client into an Envelope (KIP-590).
func (c Client) wrap(req message.Request) (*message.EnvelopeRequest, error) {
	data, err := req.AppendTo(wire.AppendRequestHeader(nil, req.Key(), c.Version, c.CorrelationID, c.ClientID), c.Version)
	if err != nil {
		return nil, err
	}
	kind, name, _ := strings.Cut(c.Principal, ":")
	who := message.DefaultPrincipalData{Type: kind, Name: name}
	principal, err := who.AppendTo(wire.AppendInt16(nil, 0), 0)
	return &message.EnvelopeRequest{RequestData: data, RequestPrincipal: principal, ClientHostAddress: c.Address}, err
}

// unwrap extracts the response to req from an EnvelopeResponse.
func (c Client) unwrap(req message.Request, e *message.EnvelopeResponse) (message.Response, error) {
	switch code := errcode.Code(e.ErrorCode); code {
	case errcode.None:
	case errcode.UnsupportedVersion:
		return nil, fmt.Errorf("%w: the active controller does not serve %s version %d", wire.ErrUnsupportedVersion, req.Key(), c.Version)
	default:
		return nil, fmt.Errorf("%w: the active controller refuses the envelope of %s: %w", errcode.UnknownServerError, req.Key(), code)
	}
	resp, err := decode(e.ResponseData, req, c.Version, c.CorrelationID)
	if err != nil {
		return nil, fmt.Errorf("%w: response of the active controller to %s: %w", errcode.UnknownServerError, req.Key(), err)
	}
	return resp, nil
}

// Forwarded is the decoded content of an Envelope.
type Forwarded struct {
	Client
	Key  wire.Key
	Body message.Request
}

// Unwrap decodes an Envelope. An error matches the code that Apache Kafka puts in the EnvelopeResponse.
func Unwrap(e *message.EnvelopeRequest) (*Forwarded, error) {
	f := &Forwarded{Client: Client{Address: e.ClientHostAddress}}
	var err error
	f.Principal, err = principalOf(e.RequestPrincipal)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errcode.PrincipalDeserializationFailure, err)
	}
	if n := len(f.Address); n != 4 && n != 16 {
		return nil, fmt.Errorf("%w: client address of %d bytes", errcode.InvalidRequest, n)
	}
	rd := wire.NewReader(e.RequestData)
	h, err := wire.ReadRequestHeader(rd)
	if err != nil {
		return nil, fmt.Errorf("%w: header of the forwarded request: %w", errcode.UnsupportedVersion, err)
	}
	if !forwardable[h.Key] {
		return nil, fmt.Errorf("%w: %s is not forwarded", errcode.InvalidRequest, h.Key)
	}
	f.Key = h.Key
	f.Version = h.Version
	f.CorrelationID = h.CorrelationID
	f.ClientID = h.ClientID
	f.Body = message.NewRequest(h.Key)
	if err := f.Body.ReadFrom(rd, h.Version); err != nil {
		return nil, fmt.Errorf("%w: forwarded request: %w", errcode.UnsupportedVersion, err)
	}
	return f, nil
}

func principalOf(b []byte) (string, error) {
	rd := wire.NewReader(b)
	version := rd.Int16()
	var who message.DefaultPrincipalData
	if err := who.ReadFrom(rd, version); err != nil {
		return "", err
	}
	return who.Type + ":" + who.Name, nil
}

// forwardable are the APIs that Apache Kafka's controllers accept in an Envelope.
var forwardable = map[wire.Key]bool{
	wire.KeyCreateTopics:                true,
	wire.KeyDeleteTopics:                true,
	wire.KeyCreateAcls:                  true,
	wire.KeyDeleteAcls:                  true,
	wire.KeyAlterConfigs:                true,
	wire.KeyCreatePartitions:            true,
	wire.KeyCreateDelegationToken:       true,
	wire.KeyRenewDelegationToken:        true,
	wire.KeyExpireDelegationToken:       true,
	wire.KeyElectLeaders:                true,
	wire.KeyIncrementalAlterConfigs:     true,
	wire.KeyAlterPartitionReassignments: true,
	wire.KeyListPartitionReassignments:  true,
	wire.KeyAlterClientQuotas:           true,
	wire.KeyAlterUserScramCredentials:   true,
	wire.KeyDescribeQuorum:              true,
	wire.KeyUpdateFeatures:              true,
	wire.KeyUnregisterBroker:            true,
	wire.KeyAllocateProducerIds:         true,
	wire.KeyAddRaftVoter:                true,
	wire.KeyRemoveRaftVoter:             true,
	wire.KeyUnregisterController:        true,
}
