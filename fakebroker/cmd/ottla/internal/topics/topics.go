package topics

// Cmd groups the commands of 'ottla topics'.
type Cmd struct {
	List          listCmd          `cmd:"" help:"List topics."`
	Create        createCmd        `cmd:"" help:"Create topics."`
	Ensure        ensureCmd        `cmd:"" help:"Create missing topics, and change those that are different."`
	Describe      describeCmd      `cmd:"" help:"Show the partitions, replicas and configurations of topics."`
	Alter         alterCmd         `cmd:"" help:"Add partitions to a topic, or change its configurations."`
	Reassign      reassignCmd      `cmd:"" help:"Move partitions to other brokers. Without partitions: show those that are moving."`
	ElectLeaders  electCmd         `cmd:"" help:"Give partitions their preferred leaders back, or any leader."`
	DeleteRecords deleteRecordsCmd `cmd:"" aliases:"trim,trim-prefix" help:"Delete the oldest records of partitions. Shows them first; --yes deletes them."`
	Delete        deleteCmd        `cmd:"" help:"Delete topics with all their records. Shows the topics first; --yes deletes them."`
}
