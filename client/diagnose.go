package client

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/machine"
	"github.com/ottla-kafka/ottla/wire"
)

// Diagnosis is the result of [Client.Diagnose] for one broker. Its fields are in the order of the steps of connecting.
// If a step fails, the fields of the later steps are empty.
type Diagnosis struct {
	Addr    string        // host:port of the broker
	Connect time.Duration // time to open the TCP connection

	TLS     *tls.ConnectionState // nil without TLS
	Encrypt time.Duration        // duration of the TLS handshake

	Release    string        // the release of Apache Kafka that matches the broker's features, such as "4.4"
	Mechanisms []string      // SASL mechanisms of the listener; nil if the client does not use SASL
	User       string        // the authenticated user; empty if the mechanism does not expose it
	Lifetime   time.Duration // lifetime of the SASL session; zero if unlimited
	Login      time.Duration // duration of the ApiVersions request and authentication

	ClusterID string
	Brokers   []Node        // the brokers, as advertised to clients of this listener, sorted by id
	Metadata  time.Duration // duration of the first request after authentication
}

// Diagnose connects to one broker as the client normally does, requests the list of brokers, and closes the connection.
// Use it to find the step at which connecting fails. The command "ottla doctor" prints the result.
//
// broker is a broker id, or -1 for the first of [Config.Seeds], -2 for the second, and so on. Diagnose makes only one
// attempt, which takes at most socket.connection.setup.timeout.ms. The error is an [*OpError], and its Hint says what
// to change.
func (c *Client) Diagnose(ctx context.Context, broker int32) (Diagnosis, error) {
	var d Diagnosis
	began := time.Now()
	fail := func(err error) (Diagnosis, error) {
		return d, &OpError{Op: "Diagnose", Broker: c.BrokerName(broker), Partition: -1, Attempts: 1, Elapsed: time.Since(began), Hint: hintOf(err), Err: err}
	}
	if err := c.checkUsable(ctx); err != nil {
		return fail(err)
	}
	var err error
	d.Addr, err = c.addrOf(broker)
	if err != nil {
		return fail(err)
	}
	limit := c.cfg.SetupTimeout
	bounded, cancel := context.WithTimeoutCause(ctx, limit,
		fmt.Errorf("%w: connecting took more than %s (socket.connection.setup.timeout.ms)", ErrTimeout, limit))
	defer cancel()
	stage, err := c.withVersionFallback(d.Addr, func(version int16) (*machine.Handshake, string, error) {
		d = Diagnosis{Addr: d.Addr}
		return c.diagnose(bounded, broker, version, &d)
	})
	switch {
	case err == nil:
		return d, nil
	case ctx.Err() != nil:
		return fail(context.Cause(ctx))
	}
	return fail(c.explain(bounded, stage, d.Addr, broker, err))
}

// firstRequest is the stage of Diagnose after authentication.
const firstRequest = "first request"

func (c *Client) diagnose(ctx context.Context, broker int32, version int16, d *Diagnosis) (h *machine.Handshake, stage string, err error) {
	last := time.Now()
	lap := func() time.Duration {
		before := last
		last = time.Now()
		return max(last.Sub(before), 1)
	}
	nc, addr, err := c.openPlain(ctx, d.Addr, broker < 0)
	if err != nil {
		return nil, "connect", err
	}
	defer func() { nc.Close() }()
	d.Connect = lap()
	if c.cfg.Security.UsesTLS() {
		secure, err := c.encrypt(ctx, nc, addr)
		if err != nil {
			return nil, "TLS handshake", err
		}
		state := secure.ConnectionState()
		nc = secure
		d.TLS = &state
		d.Encrypt = lap()
	}
	conn := &conn{l: &link{c: c, broker: broker}, nc: nc, addr: d.Addr, br: bufio.NewReader(nc)}
	h, stage, err = conn.handshake(ctx, broker, version)
	d.Mechanisms = h.Mechanisms()
	if err != nil {
		return h, stage, err
	}
	d.Release = releaseOf(h)
	d.User = conn.login.user()
	d.Lifetime = h.SessionLifetime()
	d.Login = lap()
	defer interruptAfter(ctx, nc)()
	metadataVersion, err := conn.versions.Pick(wire.KeyMetadata, 1, 0)
	if err != nil {
		return h, firstRequest, err
	}
	resp, err := conn.requestBrokers(metadataVersion)
	if err != nil {
		return h, firstRequest, err
	}
	d.Metadata = lap()
	top := new(Topology).merge(last, resp, func(string) bool { return false })
	d.ClusterID, d.Brokers = top.ClusterID, top.Nodes()
	return h, "", nil
}

// releases has the first metadata.version level of each release of Apache Kafka. Brokers report their supported levels
// from 3.3 on.
var releases = []struct {
	level int16
	name  string
}{{31, "4.4"}, {30, "4.3"}, {28, "4.2"}, {26, "4.1"}, {22, "4.0"}, {21, "3.9"}, {20, "3.8"}, {15, "3.7"}, {12, "3.6"}, {9, "3.5"}, {8, "3.4"}, {4, "3.3"}}

// olderReleases identifies a release by an API version that it introduced, for brokers that report no metadata.version.
var olderReleases = []struct {
	key     wire.Key
	version int16
	name    string
}{{wire.KeyListOffsets, 9, "3.9"}, {wire.KeyListGroups, 5, "3.8"}, {wire.KeyFetch, 16, "3.7"}, {wire.KeyFetch, 15, "3.5"}, {wire.KeyFetch, 13, "3.1"},
	{wire.KeyListTransactions, 0, "3.0"}, {wire.KeyDescribeProducers, 0, "2.8"}, {wire.KeyDescribeUserScramCredentials, 0, "2.7"},
	{wire.KeyDescribeClientQuotas, 0, "2.6"}, {wire.KeyOffsetDelete, 0, "2.4"}, {wire.KeyIncrementalAlterConfigs, 0, "2.3"}}

// releaseOf infers a broker's release from its ApiVersions response.
func releaseOf(h *machine.Handshake) string {
	for _, r := range releases {
		if h.Features().Supports("metadata.version") >= r.level {
			return r.name
		}
	}
	for _, r := range olderReleases {
		if _, most := h.Versions().Range(r.key); most >= r.version {
			return r.name
		}
	}
	return "2.2 or older"
}
