package topics

// Cmd groups the commands of 'ottla topics'.
type Cmd struct {
	List          listCmd          `cmd:"" help:"List topics."`
	Create        createCmd        `cmd:"" help:"Create topics."`
	Ensure        ensureCmd        `cmd:"" help:"Create missing topics, and update those whose settings differ."`
	Describe      describeCmd      `cmd:"" help:"Show the partitions, replicas and configs of topics."`
	Alter         alterCmd         `cmd:"" help:"Add partitions to a topic, or change its configs."`
	Reassign      reassignCmd      `cmd:"" help:"Move partitions to other brokers. Without arguments, list the running reassignments."`
	ElectLeaders  electCmd         `cmd:"" name:"elect-leaders" help:"Run a preferred or an unclean leader election."`
	DeleteRecords deleteRecordsCmd `cmd:"" name:"delete-records" aliases:"trim,trim-prefix" help:"Delete the oldest records of partitions. Shows them first; --yes deletes them."`
	Delete        deleteCmd        `cmd:"" help:"Delete topics with all their records. Shows the topics first; --yes deletes them."`
}
