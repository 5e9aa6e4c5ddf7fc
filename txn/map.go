package txn

// For maintainers.
//
//	session.go   New, Begin              tx.go       one transaction: Submit, Commit, Abort
//	do.go        Do                      offsets.go  SendOffsets
//	close.go     Close, Shutdown, Abandon
//	driver.go    takes events to the machine and carries out its effects; no goroutine of its own
//	pipe*.go     Pipe, PipeBatches, PipeTyped, their retries and dead letters; Consume
//	age.go       whether a group's coordinator is new enough for them
//	machine/     all decisions: states, requests, error codes, fencing
//
// The records go through a transactional producer (producer/seam). It holds them back until their partition is part of the
// transaction.
//
// Which error code of which request has which class:
//
//	                                   Produce  AddPartitions  AddOffsets  TxnOffsetCommit  EndTxn   InitProducerId
//	a record or batch refused          A
//	delivery.timeout.ms, in doubt      A, F¹
//	OUT_OF_ORDER_SEQUENCE_NUMBER       A
//	UNKNOWN_PRODUCER_ID                A        A, F¹          A, F¹                        A, F¹
//	INVALID_PRODUCER_EPOCH             A²       F              F           F                F        F
//	PRODUCER_FENCED                    F        F              F           F                F        F
//	INVALID_TXN_STATE                  A        F              F                            F, A³
//	INVALID_PRODUCER_ID_MAPPING        F        F              F                            F
//	TRANSACTION_ABORTABLE              A        A              A           A                A
//	TOPIC_AUTHORIZATION_FAILED         A        A                          A
//	GROUP_AUTHORIZATION_FAILED                                 A           A
//	ILLEGAL_GENERATION and the like                                        A⁴
//	FENCED_INSTANCE_ID                                                     A
//	TRANSACTIONAL_ID_AUTHORIZATION_…   F        F              F           F                F        F
//	INVALID_TRANSACTION_TIMEOUT                                                                      F
//	no answer by the end of ctx        A        A              A           A                U
//
//	A Abortable, F Fenced, U OutcomeUnknown
//	¹ Fenced on brokers before 2.5, which cannot give a session another epoch (KIP-360)
//	² the leader may be behind the coordinator; what Abort says is final
//	³ with transaction.version 2 the coordinator has aborted the transaction (ErrTimedOut), and the session goes on
//	⁴ after the group's member was asked for a newer generation three times
//
// FencedError.By is read from the coordinator's state (DescribeTransactions) and our own clock. Only the transaction timeout that an
// administrator registers tells him from a new instance.
