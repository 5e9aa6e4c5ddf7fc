package journal

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/txn/journal/internal/driver"
)

// mysqlSettings has variables of the server and the session, by their names. It lacks those that the server does not know.
type mysqlSettings map[string]string

func (m *mysqlStore) checkSettings(ctx context.Context) error {
	s := mysqlSettings{}
	err := m.query(ctx, func(found driver.Row) error {
		var name, value string
		err := found.Scan(&name, &value)
		s[name] = value
		return err
	}, `SHOW VARIABLES WHERE Variable_name IN ('version', 'version_comment', 'autocommit', 'completion_type', 'transaction_isolation',
		'tx_isolation', 'log_bin', 'binlog_format', 'wsrep_on', 'group_replication_single_primary_mode', 'sql_select_limit',
		'character_set_client', 'character_set_connection')`)
	if err != nil {
		return err
	}
	if err := s.checkServer(); err != nil {
		return err
	}
	return s.check()
}

func (s mysqlSettings) checkServer() error {
	const needs = "the journal needs MySQL 8.0 or MariaDB 10.6, or newer"
	version := s["version"]
	for _, other := range []string{"TiDB", "Vitess", "PlanetScale"} {
		if strings.Contains(strings.ToLower(version+s["version_comment"]), strings.ToLower(other)) {
			return fmt.Errorf("the server is %s (%s), whose AUTO_INCREMENT need not follow the order of commits; %s", other, version, needs)
		}
	}
	has, least := make([]int, 2), []int{8, 0} // JSON_TABLE came with these
	if strings.Contains(version, "MariaDB") {
		version, least = strings.TrimPrefix(version, "5.5.5-"), []int{10, 6}
	}
	_, _ = fmt.Sscanf(version, "%d.%d", &has[0], &has[1]) // a part that is missing counts as 0
	if slices.Compare(has, least) < 0 {
		return fmt.Errorf("the server has version %q, and %s: upgrade it", version, needs)
	}
	return nil
}

const noSelectLimit = "18446744073709551615"

func (s mysqlSettings) check() error {
	const (
		dirty     = "a transaction can act on changes that are rolled back; use READ-COMMITTED or a higher level"
		primaries = "several servers draw numbers, so records with the same key can change places; use one primary"
		notEnded  = "a connection stays in a transaction that nothing commits; set it to "
	)
	var errs []error
	for _, bad := range []struct{ name, value, why string }{
		{"autocommit", "OFF", notEnded + "ON, or add autocommit=1 to the DSN"},
		{"completion_type", "CHAIN", notEnded + "NO_CHAIN"},
		{"completion_type", "RELEASE", "each commit closes its connection; set it to NO_CHAIN"},
		{"transaction_isolation", "READ-UNCOMMITTED", dirty},
		{"tx_isolation", "READ-UNCOMMITTED", dirty},
		{"binlog_format", "STATEMENT", "a replica can get other rows than its primary has; set it to ROW"},
		{"wsrep_on", "ON", primaries + " with ordinary replicas in place of Galera"},
		{"group_replication_single_primary_mode", "OFF", primaries},
	} {
		isUnused := bad.name == "binlog_format" && s["log_bin"] == "OFF"
		if s[bad.name] == bad.value && !isUnused {
			errs = append(errs, fmt.Errorf("with %s = %s, %s", bad.name, bad.value, bad.why))
		}
	}
	if limit, ok := s["sql_select_limit"]; ok && limit != noSelectLimit {
		errs = append(errs, fmt.Errorf("with sql_select_limit = %s, the sender would see only a part of its rows; set it to DEFAULT", limit))
	}
	// The driver sends bytes as text, which the server converts from the first character set to the second.
	if from, to := s["character_set_client"], s["character_set_connection"]; from != to || to == "binary" {
		errs = append(errs, fmt.Errorf("with character_set_client = %s and character_set_connection = %s, the server changes or refuses "+
			"the journal's bytes; set charset=utf8mb4 in the DSN, and remove both variables and collation_connection from it", from, to))
	}
	return errors.Join(errs...)
}
