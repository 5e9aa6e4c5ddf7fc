package txn

// For maintainers. Package machine makes all decisions: states, requests, error codes and fencing. This package carries
// them out, without a goroutine of its own.
//
// The records go through a transactional producer (producer/seam). It holds them back until their partition is part of
// the transaction.
//
// A Writer has a second machine, in package writing, above its sessions. It starts a goroutine for each transaction.
//
// The class of each error code, by request:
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
//	no response by the end of ctx      A        A              A           A                U
//
//	A Abortable, F Fenced, U OutcomeUnknown
//	¹ Fenced on brokers before 2.5, which cannot give a session another epoch (KIP-360)
//	² the leader may lag the coordinator; the result of Abort is final
//	³ with transaction.version 2 the coordinator has aborted the transaction (ErrTimedOut), and the session goes on
//	⁴ after three attempts with the member's current generation
//
// Before transaction.version 2, a timeout shows as one of the two errors for an old epoch. They are Abortable
// (ErrTimedOut) if the coordinator's state proves that cause; see mayOutliveTimeout in package machine.
//
// FencedError.By is read from the coordinator's state (DescribeTransactions) and our own clock. An administrator
// differs from a new instance only in the transaction timeout that it registers.
