// Package controller decides what changes in a cluster's metadata: topics, partitions, configs, registrations, features,
// producer ids.
//
// # Shape
//
// A [Controller] is a pure machine of the replicated kind: Handle looks at the newest image and proposes records and a
// response, and changes nothing. The runtime (package driver) appends the records to the metadata log through raft,
// applies them with image.Delta.Apply, which is the only thing that changes an image, and lets the response go once the
// records are committed. So the same request on the same image always gives the same records, apart from new topic ids
// and where placement starts, which come from the two sources of randomness in Options.
//
//	request ──Handle(now, view)──► records + response
//	                                  │ append, commit
//	                                  ▼
//	                    image.Apply on every node ──► response leaves
//
// # What a driver does
//
//	becomes leader of the quorum          Activate(now, image)       every broker gets a full session
//	a request                             Handle(now, view, req)     append, apply, answer when committed
//	Deadline() has come                   Tick(now, view)            append, apply; again until Deadline is later than now
//	is no leader any more                 Resign()                   what is not committed is dropped with the proposed image
//
// The view is the proposed image and the end of the log, so that a request is judged with everything before it in mind. Records of
// a Result go into one batch unless it says MaySplit. The result of Tick may be empty and has no response.
//
// When each broker was heard of last is known to the active controller alone. It goes with Resign, and a new controller gives
// everybody time. Without Activate requests are answered all the same, and nobody is fenced for being silent: so it is with the only
// broker of a process that has its controller, too.
//
// # Map
//
//   - controller.go      Controller, View, Result, dispatch by request
//   - tick.go            what an active controller does by itself, when
//   - sessions.go        when each broker was heard of last
//   - bootstrap.go       the records of a new cluster
//   - create_topics.go, delete_topics.go, create_partitions.go   topics
//   - names.go           topic names: what is valid, what collides
//   - placement.go       which brokers get a new partition's replicas
//   - configs.go         incremental and old-style changes of configs
//   - brokers.go         registration and its end, of brokers and controllers
//   - heartbeat.go       the states of a broker, its log dirs
//   - unwritten.go       what is answered when the disk had no room for a proposal, or the answer none for its texts
//   - alter_partition.go  ISRs as leaders want them
//   - elect_leaders.go   leaders as administrators and tasks want them
//   - reassign.go, list_reassignments.go   other replicas for partitions
//   - assign_replicas.go  in which log dir of a broker a replica is
//   - leaders.go         what a broker that comes or goes means for partitions
//   - partition_change.go, election.go  the one place where a changed partition is worked out: replicas, ISR, ELR, leader
//   - changes.go         changes of many partitions for one reason
//   - producer_ids.go    blocks of 1,000 ids
//   - features.go        finalised levels
//   - acls.go, scram.go, quotas.go   access control, passwords, client quotas
//   - delegation_tokens.go   delegation tokens, and their end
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
// Becoming fenced takes the broker out of every ISR (its partitions get another leader, or none and keep it as eligible
// replica, KIP-966); becoming active gives leaderless partitions that it may lead back to it.
//
// # Records, in the order in which one request writes them
//
//	CreateTopics        per topic: TopicRecord, ConfigRecord*, PartitionRecord*
//	DeleteTopics        RemoveTopicRecord per topic (configs and partitions go with it)
//	CreatePartitions    PartitionRecord per new partition
//	alter configs       ConfigRecord per changed config (value null = removed); ClearElrRecord when min.insync.replicas
//	                    changes while ELR is on
//	BrokerRegistration  PartitionChangeRecord*, RegisterBrokerRecord (fenced; its epoch is the offset of the first of these)
//	BrokerHeartbeat     BrokerRegistrationChangeRecord, PartitionChangeRecord*; when fencing, and after the failure of a log dir, the
//	                    other way round
//	AlterPartition, ElectLeaders, AlterPartitionReassignments, AssignReplicasToDirs   PartitionChangeRecord*
//	AllocateProducerIds ProducerIdsRecord
//	CreateAcls          AccessControlEntryRecord per new rule
//	DeleteAcls          RemoveAccessControlEntryRecord per rule
//	AlterUserScramCredentials, AlterClientQuotas   a record per credential, per quota
//	Create-, Renew-, ExpireDelegationToken   DelegationTokenRecord or RemoveDelegationTokenRecord
package controller
