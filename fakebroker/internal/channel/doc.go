// Package channel sends requests from this node to other nodes, in Kafka's protocol.
//
//	Channel.Send ─► peer (one per node, with a queue)
//	                  ├─► connection ─ request ──► other node
//	                  ├─► connection ◄─ response ─
//	                  └─► ...
//
//	Controller.Submit ─► this node's controller, if it is the active one
//	          .Forward └─► Channel ─► the active controller; retried when that changes
//
// # One request per connection
//
// A broker reads the next request of a connection only after it has responded to the previous one. Pipelining would
// gain nothing, and a waiting Fetch would delay a Vote. Apache Kafka has one connection per purpose, such as Raft,
// heartbeats and forwarding. Here a request takes any idle connection or opens one, up to Options.Connections. Further
// requests queue in order.
//
// Requests to one node may therefore overtake each other. A caller that needs an order must wait for each response.
// Callers that must not delay each other use separate Channels: a flood of forwarded requests should not delay votes.
//
// # Errors
//
// If a node cannot be reached, all requests queued for it fail at once. Later ones wait for the next attempt
// (Options.Backoff). If a connection ends before the response, the request fails with ErrLost and may have been
// executed. Channel never resends a request. Controller does, as Apache Kafka does.
//
// A Fetch or a heartbeat fails with ErrTimeout if no byte arrives for two seconds after its response was due. That also
// closes the older connections to the same address, in all Channels that share the Watch. So does Watch.Renew, which is
// called when a node was fenced or has restarted.
//
// # Goroutines
//
// Each connection has one goroutine that writes requests and one that reads responses. Both end with the connection.
// Each callback runs on its own goroutine. Channel.Close waits for all of them.
package channel
