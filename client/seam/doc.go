// Package seam is the client's internal API, for packages producer, consumer, groupmember, txn and admin. Programs use
// those packages instead.
//
// # Closing
//
// Client.Close closes the roles on a client first. A role is a producer, consumer, group member or transactional
// session. Its constructor attaches it, as the last step that can fail or start anything:
//
//	p.detach = seam.Attach(cl, seam.Producer, p.Shutdown)
//
// Its Shutdown calls p.detach when the role has ended, for whatever reason. A role does not attach its own parts: a
// session closes its producer itself.
//
// The rules for the function given to Attach:
//
//   - It returns soon after its ctx ends. If ctx has ended already, it gives up what is not finished and does not wait.
//   - It may be called several times, concurrently with the role's own Close, and after it. Then it waits for the first call,
//     until its ctx ends, and reports only what was lost.
//   - It may use the client: connections close after the last role.
//
// A role starts its goroutines through Goroutines, because any method may run beside Close. A sync.WaitGroup is right
// only if each Go comes before the Wait, or from a goroutine that it counts.
//
// # Java's keys
//
// Each role has an option Properties that takes the keys of Kafka's Java clients. It writes a table of them:
//
//	var keys = seam.Table[Config]{
//		{Key: "linger.ms", Default: "5", Doc: "how long a batch waits for more records", Field: func(c *Config) any { return &c.Linger }},
//		{Key: "acks", Default: "all", Doc: "replicas that must have a record", Option: "Acks", Apply: applyAcks},
//		{Key: "interceptor.classes", Refuse: "names Java classes; use producer.Intercept"},
//	}
//	func Properties(m map[string]string) Option {
//		return func(c *Config) { c.problems = append(c.problems, seam.Apply(keys, c, m)...) }
//	}
//
// Validate begins with c.problems. Each key is also in client/internal/property/known.go. A test keeps the page KEYS.md of
// the package; run it with -update after a change:
//
//	func TestKeysPage(t *testing.T) { keypage.Test(t, *update, keys) }
package seam
