// Package server assembles a Broker, or the ControllerServer of a controller, from the packages below this directory.
// It starts and stops them, and passes each metadata image to them. Package node joins both to a cluster.
//
// # Parts
//
// A part imports only parts that are listed after it. None has a pointer to the Broker: each gets what it needs as
// options, and calls upwards only through functions and interfaces among them.
//
//	api           one handler for each API, for brokers and for controllers
//	sharefetch    ShareFetch and ShareAcknowledge: sessions, acquisition, dead letters
//	fetch         Fetch: sessions, delayed fetches, a response that does not copy records
//	authz         the permissions that each API needs
//	request       from a frame to a Request: SASL, quotas, fault rules, metrics
//	coordinators  hosts the group, transaction and share coordinators
//	txnmarker     sends and writes transaction markers
//	replicas      local partitions, replication, log dirs
//	lifecycle     registration, heartbeats, controlled shutdown
//	cluster       the metadata image, the configs, the ways to the controller and to other brokers
//	sequences     the order of idempotent batches across a reset of the cluster
//	errresp       the error response of each API
//	async         waiting for callbacks; background goroutines
//
// # The way of a request
//
//	network ──► request ──► authz ──► api ──┬─► cluster.Metadata    Metadata, Describe...
//	   ▲                                    ├─► replicas            Produce, Fetch, ListOffsets
//	   │                                    ├─► coordinators        groups, transactions, share state
//	   │                                    └─► active controller   CreateTopics, ... ──► ApplyImage
//	   └────────────── Request.Respond, at once or from a callback ◄──┘
//
// # Invariants
//
// The order of the steps in Open, ApplyImage and Close is a rule of correctness. For example, handlers see an image
// only after the partitions have applied it. No goroutine holds a mutex across a disk call or a wait.
//
// # Goroutines
//
// A connection's goroutine decodes a request, runs its handler and writes the response. The metadata driver's goroutine
// runs ApplyImage and the callbacks of the local controller. Each part lists its own goroutines. All have ended when
// Close returns.
package server
