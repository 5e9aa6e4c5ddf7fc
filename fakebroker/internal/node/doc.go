// Package node makes one node of a cluster out of its parts, and ends it. A node is a value: its disk, its clock (package time, which
// testing/synctest may rule), its listeners, and its roles. Nodes of one process share nothing; they speak Kafka's protocol to
// each other.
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
// # Map
//
//   - options.go   what a Node is made of
//   - node.go      its life: Open, Cut, Close
//   - join.go      its place in the cluster: quorum, controller, the ways to the others
//   - folder.go    where its metadata is
//   - survey.go    whether a whole cluster can start in a folder
//   - meet.go      how a node with an empty data directory finds its cluster, or founds one
//   - lobby.go     its controller listener meanwhile
//   - stranger.go  nodes of two clusters that meet
//   - waiting.go   why a start takes long, for the log
//   - events.go    fencing, controllers and in-sync replicas, for the log
//   - part.go      how it stops when the other processes have stopped already
//   - secure.go    how nodes show each other who they are
//   - peers.go     roles and voters, as the server properties name them
//
// Whole clusters run in virtual time through lost data directories and faults of the network:
//
//	go test ./fakebroker/internal/node -run Trials -seeds 1000
//	go test ./fakebroker/internal/node -run TrialsOfTheNetwork -seed 17 -v      one again, with the logs of its nodes
//
// # Order
//
// A start: log dirs, quorum, controller listener, metadata, logs, registration, clients' listeners. A stop goes back: the broker
// leaves the cluster while it still answers, then its listeners close, the node gives up the lead of the quorum, and the logs close.
//
// A node without others makes no connection, and its broker sends no heartbeats. Its controller listens only for tools.
package node
