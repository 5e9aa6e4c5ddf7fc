// Package node assembles one node of a cluster from a broker, a controller and a copy of the metadata log. It finds the
// node's cluster, and starts and stops these parts in order. Nodes in one process share nothing, and talk to each other
// in Kafka's protocol. They use package time, so testing/synctest can run them in virtual time.
//
//	                 ┌──────────────── node ─────────────────┐
//	clients ────────►│ server.Broker ◄── images ── driver ◄──┼── own copy of the metadata log
//	                 │      │ Submit, Forward        ▲       │
//	                 │      ▼                        │       │
//	                 │ channel.Controller ───────────┘       │
//	                 │      └── if another node is active ───┼──► its controller listener
//	other nodes ────►│ server.ControllerServer ─► raft ──────┼──► other controllers
//	                 └───────────────────────────────────────┘
//
// # Order
//
// A node starts its log dirs, the quorum, the controller listener, the metadata, the logs, the registration and the
// client listeners, in that order. It stops in reverse. The broker does its controlled shutdown while it still serves.
// Then its listeners close, the node resigns as leader of the quorum, and the logs close.
//
// A single node opens no connection and sends no heartbeats. Its controller listens only for admin clients.
//
// # Goroutines
//
// Open runs the start on the caller's goroutine, except for a static voter without a broker. While a node with peers
// starts, one more goroutine logs what it is waiting for.
//
// # Seeded runs
//
// Tests run whole clusters in virtual time through lost data directories and network faults. The second command repeats
// one seed, with the logs of its nodes:
//
//	OTTLA_EFFORT=1000 go test ./fakebroker/internal/node -run Trials
//	OTTLA_EFFORT=seed=17 go test ./fakebroker/internal/node -run TrialsOfTheNetwork -v
package node
