package liveness

import "time"

// tlsTimeout is how long TLS handshakes may fail, at all brokers, before that is final again. A program that has
// loaded its certificates at the start needs a restart then.
const tlsTimeout = 2 * time.Minute

// Dials decides whether a failure to connect is final, for all links of a client.
//
// The cause may be a wrong setting, which must fail at once. Or it may be a change in the cluster, such as a new
// certificate authority, which a running program should outlast. So a failure is final only until a connection to a
// broker has worked.
type Dials struct {
	// Worked is true once a connection to a broker has worked. A bootstrap server may have another certificate.
	Worked bool

	firstTLS, lastTLS time.Time // the current run of failed handshakes; zero after a connection to a broker
	triedAll          bool      // Failed has returned tryAll in that run
}

// Failure is a failure to connect that would be final for a new client.
type Failure struct {
	TLS        bool          // the TLS handshake has failed
	ForRecords bool          // the link carries Produce requests, whose records have their own timeout
	RetryGap   time.Duration // is longer than the pause between two attempts of any caller
}

// Connected records a new connection to a broker.
func (d *Dials) Connected() { *d = Dials{Worked: true} }

// Failed records a failure, and reports whether it is final. tryAll is true once in a run of failed handshakes, at half
// of tlsTimeout. The client then connects to all brokers, since one good certificate ends the run.
func (d *Dials) Failed(now time.Time, f Failure) (final, tryAll bool) {
	if !d.Worked || !f.TLS {
		return !d.Worked, false
	}

	// Without attempts, nothing shows that the fault has lasted. So a long pause begins a new run.
	if now.Sub(d.lastTLS) > max(time.Minute, f.RetryGap) {
		d.firstTLS, d.triedAll = now, false
	}
	d.lastTLS = now

	lasted := now.Sub(d.firstTLS)
	tryAll = lasted >= tlsTimeout/2 && !d.triedAll
	d.triedAll = d.triedAll || tryAll
	return lasted >= tlsTimeout && !f.ForRecords, tryAll
}
