package journal

import (
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/txn/journal/internal/sending"
)

func TestOnlyMySQLAndMariaDBWithJSONTablesAreAccepted(t *testing.T) {
	for _, version := range []string{"8.0.19", "8.0.mysql_aurora.3.04.0", "8.4.2-log", "9.6.0", "10.6.0-MariaDB", "5.5.5-11.4.2-MariaDB-log"} {
		require.NoError(t, mysqlSettings{"version": version}.checkServer())
	}
	for version, want := range map[string]string{"5.7.44-log": "upgrade it", "10.5.9-MariaDB": "upgrade it", "": "upgrade it",
		"8.0.11-TiDB-v8.5.0": "is TiDB", "8.0.40-Vitess": "is Vitess", "8.0.23-PlanetScale": "is PlanetScale"} {
		require.ErrorContains(t, mysqlSettings{"version": version}.checkServer(), want)
	}
}

func TestSettingsOfSeveralPrimariesAreRefused(t *testing.T) {
	require.ErrorContains(t, mysqlSettings{"wsrep_on": "ON"}.check(), "Galera")
	require.ErrorContains(t, mysqlSettings{"group_replication_single_primary_mode": "OFF"}.check(), "use one primary")
	require.NoError(t, mysqlSettings{"wsrep_on": "OFF", "group_replication_single_primary_mode": "ON"}.check())
}

func TestALimitOnAllQueriesIsRefused(t *testing.T) {
	require.NoError(t, mysqlSettings{"sql_select_limit": noSelectLimit}.check())
	require.ErrorContains(t, mysqlSettings{"sql_select_limit": "1000"}.check(), "set it to DEFAULT")
}

func TestCharacterSetsThatChangeBytesAreRefused(t *testing.T) {
	check := func(client, connection string) error {
		return mysqlSettings{"character_set_client": client, "character_set_connection": connection}.check()
	}
	require.NoError(t, errors.Join(check("utf8mb4", "utf8mb4"), check("latin1", "latin1")))
	require.ErrorContains(t, check("utf8mb4", "utf8mb3"), "charset=utf8mb4")
	require.ErrorContains(t, check("binary", "binary"), "charset=utf8mb4")
}

func TestTheFormatOfALogThatIsOffDoesNotMatter(t *testing.T) {
	require.NoError(t, mysqlSettings{"log_bin": "OFF", "binlog_format": "STATEMENT"}.check())
	require.ErrorContains(t, mysqlSettings{"log_bin": "ON", "binlog_format": "STATEMENT"}.check(), "set it to ROW")
}

func TestErrorsOfMySQLAreFoundInsideOthers(t *testing.T) {
	wrapped := func(err error) error { return errors.Join(io.EOF, fmt.Errorf("order 7: %w", err)) }
	require.True(t, isConflict(wrapped(errDeadlock)))
	require.True(t, isBadData(wrapped(errDuplicate)))
	require.True(t, takesNoWork(wrapped(&MySQLError{Number: 1290, Message: "running with the --read-only option"})))
	require.False(t, takesNoWork(wrapped(&MySQLError{Number: 1290, Message: "running with the --secure-file-priv option"})))
	for _, other := range []error{nil, errDuplicate, (*MySQLError)(nil), errors.New(errDeadlock.Error())} {
		require.False(t, isConflict(other))
	}
}

func TestWithoutAnEraOnlyAProofEndsAWait(t *testing.T) {
	s := newArrivals()
	lost, sent := &arrival{ids: []sending.ID{{1}}}, &arrival{ids: []sending.ID{{2}, {3}}}
	calls := []*arrival{lost, sent}
	s.add(lost)
	s.add(sent)
	s.saw(calls, map[sending.ID]string{{1}: "", {2}: ""}, noEra)
	s.saw(calls, map[sending.ID]string{{2}: "", {3}: sentProof}, noEra)
	require.True(t, lost.waits() && lost.inDoubt)
	require.False(t, sent.waits())
	require.NoError(t, sent.err)
}
