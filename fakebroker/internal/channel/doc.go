// Package channel takes requests from this node to other nodes, in Kafka's protocol.
//
//	Channel.Send ─► peer (one for each node): what waits for it
//	                  │
//	                  ├─► line (a connection) ─ request ─►  other node
//	                  ├─► line                ◄─ answer ──
//	                  └─► ...
//
//	Controller.Submit ─► this node's controller, when it is the active one
//	          .Forward └─► Channel ─► the active controller, wherever it is; again when it has moved
//
// # Map
//
//   - channel.go     Channel, its Options, Send, Close
//   - peer.go        what waits for one node, and how many connections there are to it
//   - line.go        one connection, from its first byte to its last
//   - silence.go     connections that stay silent while new ones would work
//   - watch.go       which nodes are unreachable, for all Channels of a node and for its log
//   - login.go       how this node shows another one who it is
//   - hello.go       which versions the other side knows
//   - frame.go       requests to bytes, bytes to answers
//   - controller.go  the way to the active controller
//   - refused.go     which answers say that another node is the active controller
//   - envelope.go    a client's request in an Envelope, and its answer out of one
//
// # One request on a connection
//
// A broker of Apache Kafka, and ours, reads the next request of a connection after it has answered the last one. To write
// several requests into one connection would therefore gain nothing, and a Fetch that waits for records would hold up a Vote.
// Apache Kafka has a connection for each purpose (raft, heartbeats, forwarding, ...) with one request under way on each. Here
// a request takes any connection that rests, or a new one, up to Options.Connections; what comes then waits in order. So
// requests to one node may overtake each other. Whoever needs an order sends the next request after the last answer.
//
// Users that must not hold each other up take a Channel each: a flood of forwarded requests should not delay votes.
//
// # Errors
//
// A request fails at once when its node cannot be reached, and so do all that wait for that node; the next ones wait for the next
// attempt (Options.Backoff). A request whose connection ends before the answer fails with ErrLost: nobody knows whether it was
// carried out. Nothing is sent a second time by Channel. Controller does repeat requests, as Apache Kafka does.
//
// A Fetch or a heartbeat fails with ErrTimeout when its connection is silent for two seconds after the response was due. That closes
// the older connections to the same address, in all Channels of the Watch. So does news that the node was fenced or has started again.
//
// # Who runs what
//
// Each connection has two goroutines, one that writes requests and one that reads answers; they end with the connection. The
// functions that take answers run on goroutines of their own. Channel.Close ends all of them.
package channel
