package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/machine"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

var (
	// ErrClosed means that the client is closed.
	ErrClosed = errors.New("kafka client is closed")
	// ErrTimeout means that an operation exceeded its time limit. The error message names the limit, such as
	// request.timeout.ms.
	ErrTimeout = errors.New("no response in time")
	// ErrDisconnected means that a connection closed before the response arrived.
	ErrDisconnected = errors.New("connection ended")
	// ErrQueueFull means that Config.MaxQueued requests are already queued or in flight on one connection.
	ErrQueueFull = errors.New("too many requests wait for this connection")
	// ErrUnsupportedVersion means that the client and the broker support no common version of a request.
	ErrUnsupportedVersion = errors.New("no common version of this request")
	// ErrUnknownTopic means that a topic does not exist.
	ErrUnknownTopic = errors.New("unknown topic")
	// ErrWrongCluster means that a broker has a different cluster id than the first broker that the client reached. The
	// client does not use that broker. If the client can reach no broker of its original cluster, a call that needs new
	// metadata fails immediately with this error. Other calls fail with it when they time out. Consumers wait for the
	// original cluster to return, and so do the records in a producer's buffer.
	ErrWrongCluster = errors.New("broker belongs to another cluster")
	// ErrUnknownBroker means that the cluster has no broker with this id.
	ErrUnknownBroker = errors.New("broker is not in the metadata")
	// ErrTLS means that the TLS handshake failed because a certificate, a host name or a TLS version was rejected. If
	// this client has never been connected to a broker, calls fail with it immediately.
	//
	// Once the client has been connected, calls retry instead, because the cluster may be replacing its certificates.
	// They fail with ErrTLS only after handshakes with all brokers have failed for two minutes. Even then, a producer
	// keeps retrying its buffered records, and a transactional session that has no consumer keeps retrying its
	// requests.
	//
	// Connecting with TLS to a plaintext listener does not cause ErrTLS. The broker just closes the connection, which
	// looks like a restart. Calls therefore retry until they time out, and fail with a different error.
	ErrTLS = errors.New("TLS handshake failed")
	// ErrAuth means that SASL authentication failed: the credentials are wrong, or the broker does not offer the
	// mechanism. If this client has never authenticated successfully, calls fail with it immediately. Otherwise they
	// retry until their timeout, and the client logs a warning. If the broker rejects the login only because it limits
	// the rate of new connections, calls retry even if the client has never authenticated.
	ErrAuth = errors.New("login failed")
	// ErrProtocol means that a response is not valid in the Kafka protocol.
	ErrProtocol = errors.New("not the Kafka protocol")
)

// OpError is the error of a failed request to a cluster. It has the cause and, if the client knows one, a hint about
// what to do. errors.Is and errors.As also match the cause.
type OpError struct {
	Op        string // Kafka's name of the request
	Broker    string // such as "broker 1 (10.0.0.7:9092)"; empty if no request was sent
	Topic     string // empty if the operation concerns no topic
	Partition int32  // set only with Topic; -1 if the operation concerns no partition
	Attempts  int    // zero if ctx was done before the first attempt
	Elapsed   time.Duration
	Hint      string // the likely reason and what to do; may be empty
	Err       error
}

// Error returns one line with the operation, topic, broker, number of attempts, elapsed time, cause and hint.
func (e *OpError) Error() string {
	text := e.Op
	if e.Topic != "" {
		text += " " + e.Topic
		if e.Partition >= 0 {
			text += fmt.Sprintf("-%d", e.Partition)
		}
	}
	if e.Broker != "" {
		text += " at " + e.Broker
	}

	switch elapsed := e.Elapsed.Round(time.Millisecond); {
	case e.Attempts > 1 && e.Elapsed > 0:
		text += fmt.Sprintf(" (%d attempts in %s)", e.Attempts, elapsed)
	case e.Attempts > 1:
		text += fmt.Sprintf(" (%d attempts)", e.Attempts)
	case e.Elapsed > 0:
		text += fmt.Sprintf(" (after %s)", elapsed)
	}

	cause := fmt.Sprint(e.Err)
	if advice := cmp.Or(e.Hint, e.aclHint()); advice != "" { // an inner OpError may have the same hint; print it once, at the end
		hint := "; hint: " + advice
		cause = strings.ReplaceAll(cause, hint, "") + hint
	}
	return text + ": " + cause
}

// Unwrap returns the cause.
func (e *OpError) Unwrap() error { return e.Err }

// brokerError returns the error of one attempt at one broker.
func (c *Client) brokerError(key wire.Key, broker int32, err error, hint string) error {
	return &OpError{Op: key.String(), Broker: c.BrokerName(broker), Partition: -1, Attempts: 1, Hint: hint, Err: err}
}

// protocolError marks the error of a response that cannot be read.
func protocolError(err error) error { return fmt.Errorf("%w: %w", ErrProtocol, err) }

// isAny reports whether err matches one of the targets.
func isAny(err error, targets ...error) bool {
	for _, target := range targets {
		if errors.Is(err, target) {
			return true
		}
	}
	return false
}

// Retriable reports whether the same request may succeed later. It is true for a lost connection, the timeout of one
// attempt, and Kafka's retriable error codes. It is false if the client is closed or your ctx was canceled. If the
// deadline of ctx has passed, the result depends on the error of the last attempt. Rejected credentials or certificates
// are not retriable if the client has never been connected; see [ErrAuth] and [ErrTLS].
func Retriable(err error) bool {
	if err == nil {
		return false
	}
	var unresolved *errUnresolved
	var stranger *machine.FrameError
	var noBroker *noBrokerError
	var dial *dialError
	var credentials *credentialsError
	var login *loginError
	if errors.As(err, &credentials) {
		return !errors.Is(err, ErrClosed)
	}
	_, temporary := errors.AsType[*temporaryError](err)
	if temporary || (errors.As(err, &login) && login.temporary) {
		return !isAny(err, ErrClosed, context.Canceled)
	}
	if errors.As(err, &noBroker) || errors.As(err, &unresolved) {
		return false
	}
	// A port that speaks another protocol from the start will keep doing so. Foreign bytes later on a connection are
	// retriable: they may be a proxy's error message.
	if errors.As(err, &stranger) && stranger.Stranger != machine.Unknown && errors.As(err, &dial) {
		return false
	}
	if isAny(err, ErrClosed, ErrAuth, ErrTLS, ErrWrongCluster, ErrUnsupportedVersion, context.Canceled) {
		return false
	}
	var code errcode.Code
	if errors.As(err, &code) {
		return code.Retriable() || code == errcode.RebootstrapRequired
	}
	if isAny(err, ErrTimeout, ErrDisconnected, ErrQueueFull, ErrUnknownBroker, ErrUnknownTopic, ErrProtocol,
		io.EOF, io.ErrUnexpectedEOF, io.ErrClosedPipe, net.ErrClosed, syscall.ECONNREFUSED, syscall.ECONNRESET, syscall.EPIPE) {
		return true
	}
	if errors.As(err, &dial) && dial.stage == "connect" {
		return true // any error of a Dialer: an unreachable broker may come back
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return false
	}
	var ne net.Error
	return errors.As(err, &ne)
}

// noBrokerError is a broker id that no metadata has ever listed. It matches ErrUnknownBroker and is not retriable.
type noBrokerError struct {
	id    int32
	nodes []Node
}

// Error lists up to ten brokers that do exist.
func (e *noBrokerError) Error() string {
	const most = 10
	var ids []string
	for i, n := range e.nodes {
		if i == most {
			ids = append(ids, fmt.Sprintf("and %d more", len(e.nodes)-most))
			break
		}
		ids = append(ids, strconv.Itoa(int(n.ID)))
	}
	return fmt.Sprintf("%v: there is no broker %d, the cluster has %s", ErrUnknownBroker, e.id, strings.Join(ids, ", "))
}

// Is makes errors.Is(err, ErrUnknownBroker) true.
func (e *noBrokerError) Is(target error) bool { return target == ErrUnknownBroker }

// VersionError reports which versions of a request the client and the broker support. It matches
// [ErrUnsupportedVersion].
type VersionError struct {
	Key                  wire.Key
	WantMin, WantMax     int16
	BrokerMin, BrokerMax int16 // -1 if the broker does not support the request at all
}

// Error returns a message with both version ranges.
func (e *VersionError) Error() string {
	if e.BrokerMax < 0 {
		return fmt.Sprintf("the broker does not know %v", e.Key)
	}
	return fmt.Sprintf("%v is needed in version %d to %d, the broker speaks %d to %d", e.Key, e.WantMin, e.WantMax, e.BrokerMin, e.BrokerMax)
}

// Is makes errors.Is(err, [ErrUnsupportedVersion]) true.
func (e *VersionError) Is(target error) bool { return target == ErrUnsupportedVersion }
