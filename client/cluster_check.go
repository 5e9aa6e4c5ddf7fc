package client

import (
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
	"github.com/ottla-kafka/ottla/wire"
)

// An address may be given to a broker of another cluster. Records must not go there, and none must come from there. So
// the client pins the first cluster id that it sees, and checks each Metadata response and each new connection.

const wrongClusterHint = "an address of the old cluster is used by another one now; correct bootstrap.servers (client.Seeds) and " +
	"restart the program, or set metadata.cluster.check.enable=false if that is intended"

// wrongClusterError matches ErrWrongCluster.
type wrongClusterError struct{ addr, theirs, ours string }

func (e *wrongClusterError) Error() string {
	return fmt.Sprintf("%v: %s says cluster %s, this client belongs to %s", ErrWrongCluster, e.addr, e.theirs, e.ours)
}
func (e *wrongClusterError) Unwrap() error { return ErrWrongCluster }

// checkCluster pins the cluster id of the first Metadata response, and rejects any other. The caller holds m.mu.
func (m *metadata) checkCluster(broker int32, id *string) error {
	if !m.c.cfg.CheckCluster || id == nil {
		return nil
	}
	if m.cluster == "" {
		m.cluster, m.pinned = *id, time.Now()
	}
	if m.cluster == *id {
		return nil
	}
	if l := m.c.existing(broker, core.Metadata); l != nil {
		l.retire()
	}
	addr, _ := m.c.addrOf(broker)
	return &wrongClusterError{addr, *id, m.cluster}
}

const (
	// brokerChecksCluster is the first version of ApiVersions with which the broker compares the ids (KIP-1242).
	brokerChecksCluster = 5
	// firstWithClusterID is the first version of Metadata that has it.
	firstWithClusterID = 2
	// startTime is how long a new client trusts the addresses that it has just been given, unless a connection fails.
	// That saves its first records a round trip.
	startTime = 10 * time.Second
)

// clusterToCheck returns the id that a new connection must confirm, or "".
func (m *metadata) clusterToCheck() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if time.Since(m.pinned) < startTime && !m.c.dials.disturbed.Load() {
		return ""
	}
	return m.cluster
}

// checkCluster asks a broker before Kafka 4.4 for its cluster id, as the last step of the handshake. sent is the
// version of ApiVersions that the handshake has tried.
func (c *conn) checkCluster(sent int16) error {
	cl := c.l.c
	ours := cl.meta.clusterToCheck()
	_, newest := c.versions.Range(wire.KeyApiVersions)
	version, tooOld := c.versions.Pick(wire.KeyMetadata, firstWithClusterID, 0)
	if ours == "" || min(sent, newest) >= brokerChecksCluster || tooOld != nil {
		return nil
	}

	resp, err := c.requestBrokers(version)
	switch {
	case err != nil:
		return err
	case resp.ClusterId != nil && *resp.ClusterId != ours:
		return &wrongClusterError{c.addr, *resp.ClusterId, ours}
	}
	return nil
}

// stranded is the state of a client that reaches another cluster, and no broker of its own.
type stranded struct {
	since time.Time
	err   *wrongClusterError
}

// strand records that a round of Metadata requests has found only another cluster. The next good response undoes it.
func (m *metadata) strand(now time.Time, err *wrongClusterError) {
	if !m.stranded.CompareAndSwap(nil, &stranded{now, err}) {
		return
	}
	for _, l := range m.c.activeLinks() { // a proxy can change the cluster behind an open connection
		l.breakOff(&temporaryError{err}, func(*core.Call) bool { return true })
	}
}

// blameCluster gives a failure to connect the error of a stranded client, since that is the cause of them all.
func (m *metadata) blameCluster(e *dialError) {
	if s := m.stranded.Load(); s != nil && !errors.Is(e.err, ErrWrongCluster) {
		e.err = &temporaryError{fmt.Errorf("%v; %w", e.err, s.err)}
	}
	if errors.Is(e.err, ErrWrongCluster) {
		e.hint = wrongClusterHint
	}
}

// strandedFor returns for how long the client has reached only another cluster.
func (m *metadata) strandedFor() time.Duration {
	if s := m.stranded.Load(); s != nil {
		return time.Since(s.since)
	}
	return 0
}
