package machine

// Assignor distributes partitions over the members of a group with the classic protocol. The group's leader runs it,
// and the others get the result. It must be deterministic and safe for concurrent use. The leader sends no heartbeat
// meanwhile, so it must be quick, and must not call the member.
type Assignor interface {
	// Name is the assignor's protocol name, such as "range" or "cooperative-sticky". It must mean the same to all
	// members of a group.
	Name() string
	// Cooperative reports whether the assignor moves a partition in two rebalances (KIP-429), so that members can keep
	// working on their other partitions. A member rebalances cooperatively only if all its assignors do.
	Cooperative() bool
	// UserData returns the user data for this member's JoinGroup, or nil. It gets the last assignment and its
	// generation, which is -1 before the first.
	UserData(last []TopicPartition, generation int32) []byte
	// Assign returns the partitions of each member. topics are the existing subscribed topics, sorted by name; members
	// are sorted by id. A member that the result leaves out gets nothing. An error is retried after a backoff.
	Assign(topics []TopicRacks, members []Subscription) (map[string][]TopicPartition, error)
}

// TopicRacks is a topic with where its replicas are: Racks[p] lists the racks of partition p's replicas, empty
// strings where a broker has none.
type TopicRacks struct {
	Name  string
	Racks [][]string
}

// Subscription is the metadata of a member's JoinGroup request.
type Subscription struct {
	MemberID   string
	InstanceID string // group.instance.id, empty for a dynamic member
	Topics     []string
	Owned      []TopicPartition // its partitions when it joined; only set by cooperative members
	Generation int32            // the generation in which it got Owned; -1 if unknown
	Rack       string           // client.rack, empty for none
	UserData   []byte           // the result of its assignor's UserData
}
