package journal

import (
	"context"
	"database/sql"
	"time"

	"github.com/ottla-kafka/ottla/producer"
)

// Database is a database with the tables of the journal. Postgres, SQLite and pgxjournal.Postgres make one.
type Database struct {
	names   names
	store   backend
	dialect dialect // for transactions that the program has begun
	pgx     bool    // the store begins transactions of pgx
}

// names is what Open needs of a database. After either call, the database may end a transaction of the store that is
// idle for that long.
type names interface {
	// register adds a journal name, and returns the values that were registered first.
	register(ctx context.Context, name string, r registration, idle time.Duration) (registration, error)
	// registered returns the zero value for a new name.
	registered(ctx context.Context, name string, idle time.Duration) (registration, error)
	// lacksRight returns the GRANT that raise needs, or "" if the role has it.
	lacksRight(ctx context.Context) (grant string, err error)
}

// registration is what the database knows of a journal name.
type registration struct {
	cluster string // the id of its Kafka cluster
	mark    string // a random text that distinguishes these tables from recreated ones
}

// member is one sender slot of a journal. Each process holds one, and sends with its transactional id.
type member struct {
	name       string
	number     int
	generation int64  // goes up when another process takes the member
	holder     string // its process; a copy of the database, or a restored one, can issue the same generation
}

// memberLease is a member's lease, as other processes see it.
type memberLease struct {
	member
	released bool // no process holds it
	expired  bool // its process has not renewed it in time
}

// waitingRows is the backlog of one member.
type waitingRows struct {
	rows   int
	oldest time.Duration
}

// store is what the journal needs of a database. Its methods are safe for concurrent use. After an error, a change may
// or may not have been made.
type store interface {
	members(ctx context.Context, name string) ([]memberLease, error)
	// take raises the member's generation to m.generation, if it is one less; generation 1 creates the member. It waits
	// for all transactions that inserted rows with the old generation. top is a number above those of their rows.
	take(ctx context.Context, m member, lease time.Duration) (top int64, ok bool, err error)
	// renew prolongs the lease. ok is false if the member has another generation or holder.
	renew(ctx context.Context, m member, lease time.Duration) (ok bool, err error)
	// release ends the member's lease. With unsent, other processes must send its remaining rows.
	release(ctx context.Context, m member, unsent bool) error
	// current reports whether the member still has this generation and holder.
	current(ctx context.Context, m member) (bool, error)

	begin(ctx context.Context) (transaction, error)
	// landed reports whether a row n was committed. If its transaction is still open, landed waits for it to end.
	landed(ctx context.Context, m member, n int64) (bool, error)
	// rows returns the first rows with from < n <= upTo, at most limit of them. It may stop after maxBatch bytes.
	rows(ctx context.Context, m member, from, upTo int64, limit int) ([]row, error)
	// older returns, for each row with from < n <= upTo, the last rows of other members that have one of its keys and a
	// lower number.
	older(ctx context.Context, m member, from, upTo int64) (map[int64][]place, error)
	// first returns the lowest number of the member's rows, 0 if there are none.
	first(ctx context.Context, name string, number int) (int64, error)
	// backlog counts the rows of each member.
	backlog(ctx context.Context, name string) (map[int]waitingRows, error)
	// clear deletes rows that are in Kafka, if the member is current. Otherwise those numbers may be of newer rows.
	clear(ctx context.Context, m member, upTo int64) error

	// owner returns the group that first read a topic, and registers this group if there is none. inherited is true if
	// this call gave it positions that named no group.
	owner(ctx context.Context, name, topic, group string) (owner string, inherited bool, err error)
}

// recovery is what the journal needs to get over a failover of the database.
type recovery interface {
	// lastNumbers returns the number that was drawn last, or less, and the highest one of the name's rows.
	lastNumbers(ctx context.Context, name string) (last, stored int64, err error)
	// raise draws a number. If that is not above known, or with toClock, it moves the sequence up to the database's clock
	// in microseconds, and above known. last is where the sequence is then. Without the right, raise only draws.
	raise(ctx context.Context, known int64, toClock bool) (drawn, last int64, err error)
	// draw uses up so many numbers.
	draw(ctx context.Context, count int64) (last int64, err error)
	// writers identifies the open transactions that write to the journal's tables. A database without a network returns
	// errors.ErrUnsupported.
	writers(ctx context.Context) ([]string, error)
}

// backend is a database, as a running journal uses it.
type backend struct {
	store
	recovery
	offerStore
}

// entry is what a transaction adds to the journal.
type entry struct {
	member
	keys    []int64
	records []byte
	idle    time.Duration // the database may end the transaction if no commit follows within this time

	// unused returns n, or the next number that no call has had. It is for a database whose rollback undoes the counter.
	unused func(n int64) int64
}

// transaction is a database transaction of Do or Commit.
type transaction interface {
	// insert adds the row of the transaction. The database chooses its number: higher than any that is committed. The
	// result lists other members' last committed rows with one of the keys, if the transaction can see them. ok is
	// false, and nothing inserted, if the member has another generation or holder.
	insert(ctx context.Context, e entry) (r row, ok bool, err error)
	// raiseToClock is raise with toClock. The database may end the transaction if it is then idle for that long.
	raiseToClock(ctx context.Context, idle time.Duration) error
	// checkDeferred runs the deferred constraints now, so that Commit need not wait for their locks. It may leave
	// them, or a violation, to Commit. The database may end the transaction if it is then idle for that long.
	// If it sees a member of the holder, enter no longer needs one.
	checkDeferred(ctx context.Context, name, holder string, idle time.Duration) error
	// enter returns the offers, unless the transaction sees no member of this holder. If there is one, awaitGuests waits
	// for the transaction from now on, and the database may end it if it is idle for that long. The error may be
	// errOldSnapshot.
	enter(ctx context.Context, name, holder string, idle time.Duration) ([]offer, error)
	// insertAsGuest is insert for an offer that enter has returned. ok is false, and nothing inserted, if that has ended.
	insertAsGuest(ctx context.Context, e entry) (r guestRow, ok bool, err error)
	// holds reports whether the transaction sees any member of this holder.
	holds(ctx context.Context, name, holder string) (bool, error)
	// advance moves a position forward. ok is false if it is there already. Others who move the same position wait
	// until the transaction ends. If the position is below expected, it stays, and the error is a forgotten.
	advance(ctx context.Context, name string, to position, expected int64) (ok bool, err error)
	// Commit and Rollback are those of sql.Tx.
	Commit() error
	Rollback() error
	// sqlTx returns nil for a transaction of pgx.
	sqlTx() *sql.Tx
}

// kafka is what the journal needs of Kafka.
type kafka interface {
	// take fences all other processes from sending as the member. It ends a transaction that one of them has left open.
	take(ctx context.Context, m member) (link, error)
	// reach returns nil when a broker of the journal's cluster has responded.
	reach(ctx context.Context) error
	// cutOff reports whether this process keeps failing to connect to a broker of the cluster.
	cutOff() bool
	// trouble returns why no broker responds. It returns nil if one does, or if that is not known.
	trouble() error
}

// link is a transactional session of a member.
type link interface {
	// witnesses returns the last row number that Kafka has committed with records of each topic that has one.
	// Without topics, it returns those of all topics.
	witnesses(ctx context.Context, topics []string) ([]int64, error)
	// send commits the records and the number in one transaction.
	send(ctx context.Context, records []producer.Record, n int64) error
	close()
}
