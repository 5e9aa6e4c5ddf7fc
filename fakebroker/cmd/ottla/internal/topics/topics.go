package topics

// TopicsCmd are the commands about topics; each has a file.
type TopicsCmd struct {
	List         topicsListCmd     `cmd:"" help:"List topics."`
	Create       topicsCreateCmd   `cmd:"" help:"Create topics."`
	Ensure       topicsEnsureCmd   `cmd:"" help:"Create missing topics, and change those that are different."`
	Describe     topicsDescribeCmd `cmd:"" help:"Show the partitions, replicas and configurations of topics."`
	Alter        topicsAlterCmd    `cmd:"" help:"Add partitions to a topic, or change its configurations."`
	Reassign     topicsReassignCmd `cmd:"" help:"Move partitions to other brokers. Without partitions: show those that are moving."`
	ElectLeaders topicsElectCmd    `cmd:"" help:"Give partitions their preferred leaders back, or any leader."`
	Delete       topicsDeleteCmd   `cmd:"" help:"Delete topics with all their records. Shows the topics first; --yes deletes them."`
}
