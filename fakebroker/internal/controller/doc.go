// Package controller decides how a cluster's metadata changes: topics, partitions, configs, registrations, features,
// ACLs, quotas and producer ids.
//
// # Shape
//
// A [Controller] is a pure state machine. Handle reads the newest image, proposes records and a response, and changes
// no metadata. Package driver appends the records to the metadata log and applies them with image.Delta.Apply, the only
// function that changes an image. It sends the response once the records are committed. So the same request on the same
// image always gives the same records, except for new topic ids and the start of replica placement. Those come from the
// two sources of randomness in Options.
//
//	request ──Handle(now, view)──► records + response
//	                                  │ append, commit
//	                                  ▼
//	                    image.Apply on every node ──► the response is sent
//
// Every change of an existing partition is computed in one place: partitionChange.build.
//
// # The driver's duties
//
//	event                          call                     then
//	the node becomes the leader    Activate(now, image)     every broker gets a full session
//	a request arrives              Handle(now, view, req)   append, apply, respond when committed
//	Deadline() has passed          Tick(now, view)          append, apply; repeat until Deadline is after now
//	the node loses the leadership  Resign()                 drop the proposed image and uncommitted responses
//
// The view has the proposed image and the end of the log, so each request is validated against all earlier ones. The
// records of a Result go into one batch unless MaySplit is set. The result of Tick may be empty, and has no response.
//
// Only the active controller knows when each broker sent its last heartbeat. Resign drops that, and a new controller
// gives every broker a full session. Without Activate, requests are still handled, but no broker is fenced for missing
// heartbeats. A single process with one broker and its controller runs like that.
//
// # States of a broker
//
//	           registration          heartbeat, has read its registration
//	(unknown) ─────────────► fenced ───────────────────────────────────────► unfenced
//	                         ▲ ▲ ▲                                             │  │ heartbeat wants to
//	    registration of a    │ │ └── heartbeat wants that, or session ended ───┘  │ shut down, and it leads
//	    new incarnation ─────┘ │                                                  ▼
//	                           └── leads nothing, all others know that ──── shutting down
//
// Fencing removes a broker from every ISR. Its partitions get another leader, or have none and keep it as an eligible
// leader replica (KIP-966). When it becomes active, it is elected for the leaderless partitions that it may lead.
//
// # Records, in the order in which one request writes them
//
//	CreateTopics        per topic: TopicRecord, ConfigRecord*, PartitionRecord*
//	DeleteTopics        RemoveTopicRecord per topic (configs and partitions go with it)
//	CreatePartitions    PartitionRecord per new partition
//	alter configs       ConfigRecord per changed config (value null = removed); ClearElrRecord when
//	                    min.insync.replicas changes while ELR is on
//	BrokerRegistration  PartitionChangeRecord*, RegisterBrokerRecord (fenced; its epoch is the first record's offset)
//	BrokerHeartbeat     BrokerRegistrationChangeRecord, PartitionChangeRecord*; in the opposite order for fencing
//	                    and for a failed log dir
//	AlterPartition, ElectLeaders, AlterPartitionReassignments, AssignReplicasToDirs   PartitionChangeRecord*
//	AllocateProducerIds ProducerIdsRecord
//	CreateAcls          AccessControlEntryRecord per new ACL
//	DeleteAcls          RemoveAccessControlEntryRecord per ACL
//	AlterUserScramCredentials, AlterClientQuotas   a record per credential, per quota
//	Create-, Renew-, ExpireDelegationToken   DelegationTokenRecord or RemoveDelegationTokenRecord
package controller
