DO $ottla$ BEGIN
PERFORM pg_advisory_xact_lock(hashtext('ottla_outbox'));

CREATE TABLE IF NOT EXISTS ottla_journal_name (
	name VARCHAR(200) PRIMARY KEY, cluster TEXT NOT NULL, mark TEXT NOT NULL);
CREATE TABLE IF NOT EXISTS ottla_journal_position (
	name VARCHAR(200), topic VARCHAR(249), part INT, incarnation TEXT NOT NULL, next BIGINT NOT NULL,
	PRIMARY KEY (name, topic, part));
CREATE SEQUENCE IF NOT EXISTS ottla_journal_number;
CREATE TABLE IF NOT EXISTS ottla_outbox (
	id BYTEA PRIMARY KEY, name TEXT COLLATE "C" NOT NULL, n BIGINT, held TEXT, created BIGINT NOT NULL, keys BYTEA,
	records BYTEA NOT NULL);
CREATE TABLE IF NOT EXISTS ottla_outbox_sender (
	name TEXT PRIMARY KEY, holder TEXT NOT NULL, expires BIGINT NOT NULL, yields BOOLEAN NOT NULL, trouble TEXT NOT NULL);
-- With the stamp in the key, a lookup passes none of the versions that an old snapshot keeps.
CREATE TABLE IF NOT EXISTS ottla_outbox_position (
	name TEXT, stamp BIGINT, next BIGINT NOT NULL, receipt BIGINT NOT NULL, may_repeat BIGINT NOT NULL,
	PRIMARY KEY (name, stamp));

-- The functions fix their plans, which must not depend on the statistics of a table that is usually empty.

-- Gives all rows of a transaction one number, inside its COMMIT, and so after all its locks. SET CONSTRAINTS can run it
-- earlier. So unless the statement is a plain COMMIT, it updates the row as a probe. If that runs it one level deeper,
-- it is immediate: it defers itself again, and voids the other rows' probes. Only a commit runs a probe at its own level.
CREATE OR REPLACE FUNCTION ottla_outbox_number() RETURNS trigger LANGUAGE plpgsql
SET search_path = pg_catalog SET enable_seqscan = off SET jit = off AS $$
DECLARE
	path TEXT := set_config('search_path', quote_ident(TG_TABLE_SCHEMA), true);
	setting TEXT := 'ottla.number' || TG_RELID;
	number BIGINT := NULLIF(current_setting(setting, true), '');
	probe TEXT;
BEGIN
	IF lower(current_query()) <> 'commit' THEN
		probe := concat(current_setting(setting || 'round', true), ' ');
		IF NEW.held = probe || (pg_trigger_depth() - 1) THEN
			PERFORM set_config(setting || 'round', NEW.ctid::TEXT, true);
			SET CONSTRAINTS ottla_outbox_number DEFERRED;
			UPDATE ottla_outbox SET held = NULL WHERE ctid = NEW.ctid;
			RETURN NULL;
		ELSIF NEW.held IS DISTINCT FROM probe || pg_trigger_depth() THEN
			UPDATE ottla_outbox SET held = probe || pg_trigger_depth() WHERE ctid = NEW.ctid;
			RETURN NULL;
		END IF;
	END IF;
	number := COALESCE(number, set_config(setting, nextval('ottla_journal_number')::TEXT, true)::BIGINT);
	UPDATE ottla_outbox SET n = number, held = NULL WHERE ctid = NEW.ctid;
	RETURN NULL;
END $$;

-- Returns nothing for another stamp. Otherwise a row with the last number comes first, and one row beyond the page last.
CREATE OR REPLACE FUNCTION ottla_outbox_read(
	journal TEXT, expected BIGINT, of_held BOOLEAN, above BIGINT, most_rows BIGINT, most_bytes BIGINT)
RETURNS TABLE (n BIGINT, id BYTEA, held TEXT, keys BYTEA, records BYTEA) LANGUAGE plpgsql STABLE
SET enable_seqscan = off SET enable_bitmapscan = off SET enable_sort = off SET jit = off AS $$
DECLARE last BIGINT;
BEGIN
	IF NOT EXISTS (SELECT FROM ottla_outbox_position p WHERE p.name = journal AND p.stamp = expected) THEN RETURN; END IF;
	n := COALESCE(pg_sequence_last_value('ottla_journal_number'), 0);
	RETURN NEXT;
	FOR n, id, held, keys, records IN
		(SELECT o.n, o.id, o.held, o.keys, o.records FROM ottla_outbox o
		WHERE NOT of_held AND o.name = journal AND o.n > above AND o.held IS NULL ORDER BY o.n, o.id)
		UNION ALL
		(SELECT o.n, o.id, o.held, o.keys, o.records FROM ottla_outbox o
		WHERE of_held AND o.name = journal AND o.n > above AND o.held IS NOT NULL ORDER BY o.n, o.id)
	LOOP
		RETURN NEXT;
		EXIT WHEN n <> last AND (most_rows <= 0 OR most_bytes <= 0);
		last := n;
		most_rows := most_rows - 1;
		most_bytes := most_bytes - length(records);
	END LOOP;
END $$;

-- The ids are 16 bytes each. The reasons have a line for each id in kept.
CREATE OR REPLACE FUNCTION ottla_outbox_settle(journal TEXT, expected BIGINT,
	new_stamp BIGINT, new_next BIGINT, new_receipt BIGINT, new_may_repeat BIGINT, sent BYTEA, kept BYTEA, reasons TEXT)
RETURNS BOOLEAN LANGUAGE plpgsql
SET enable_seqscan = off SET enable_bitmapscan = off SET enable_hashjoin = off SET enable_mergejoin = off SET jit = off AS $$
DECLARE mark RECORD;
BEGIN
	PERFORM set_config('synchronous_commit', 'off', true); -- the receipts repair its loss
	UPDATE ottla_outbox_position SET stamp = new_stamp, next = new_next, receipt = new_receipt, may_repeat = new_may_repeat
	WHERE name = journal AND stamp = expected;
	IF NOT FOUND THEN RETURN false; END IF;
	DELETE FROM ottla_outbox WHERE id = ANY (ARRAY(SELECT substr(sent, i, 16) FROM generate_series(1, length(sent), 16) i));
	IF reasons = '' THEN RETURN true; END IF;
	FOR mark IN SELECT reason, array_agg(substr(kept, 16 * i::INT - 15, 16)) AS ids
		FROM unnest(string_to_array(reasons, chr(10))) WITH ORDINALITY AS r (reason, i) GROUP BY reason
	LOOP
		UPDATE ottla_outbox SET held = mark.reason WHERE id = ANY (mark.ids);
	END LOOP;
	RETURN true;
END $$;

CREATE OR REPLACE FUNCTION ottla_outbox_left(ids BYTEA) RETURNS TABLE (id BYTEA, held TEXT) LANGUAGE plpgsql STABLE
SET enable_seqscan = off SET enable_bitmapscan = off SET jit = off AS $$
BEGIN
	RETURN QUERY SELECT o.id, o.held FROM ottla_outbox o
	WHERE o.id = ANY (ARRAY(SELECT substr(ids, i, 16) FROM generate_series(1, length(ids), 16) i));
END $$;

-- These lock the table, so they do not run again beside open transactions.
IF NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = 'ottla_outbox'::REGCLASS AND tgname = 'ottla_outbox_number') THEN
	CREATE INDEX IF NOT EXISTS ottla_outbox_next ON ottla_outbox (name, n, id) WHERE n IS NOT NULL AND held IS NULL;
	CREATE INDEX IF NOT EXISTS ottla_outbox_held ON ottla_outbox (name, n, id) WHERE n IS NOT NULL AND held IS NOT NULL;
	CREATE CONSTRAINT TRIGGER ottla_outbox_number AFTER INSERT OR UPDATE ON ottla_outbox DEFERRABLE INITIALLY DEFERRED
		FOR EACH ROW WHEN (NEW.n IS NULL) EXECUTE FUNCTION ottla_outbox_number();
	ALTER TABLE ottla_outbox ENABLE ALWAYS TRIGGER ottla_outbox_number;
END IF;
END $ottla$;
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES ('shop', 'input', -1, 'new-group', 0);
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES ('shop', 'input', -2, 'epoch1=XxNEQ1ozRtG37TLfKepNPg,0', 3);
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES ('shop', 'input', 0, 'XxNEQ1ozRtG37TLfKepNPg', 3);
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES ('shop', 'input', 1, 'XxNEQ1ozRtG37TLfKepNPg', 1);
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES ('shop', 'input', -3, 'epoch1=XxNEQ1ozRtG37TLfKepNPg,0', 1);
INSERT INTO ottla_outbox_sender (name, holder, expires, yields, trouble) VALUES ('shop', 'writer', 1, false, '');
INSERT INTO ottla_journal_name (name, cluster, mark) VALUES ('shop', 'XrGcCisfTIqtoxQLrWlpiw', 'Q3XVFT6ZA47UYR5WTAMLT7MA53');
INSERT INTO ottla_outbox_position (name, stamp, next, receipt, may_repeat) VALUES ('shop', 536547305201515931, 1, 2798819757516055894, 0);
INSERT INTO ottla_outbox (id, name, n, held, created, keys, records) VALUES ('\x2bdc9e1c5870000000000182016e06e7', 'shop', 1, 'topic "refunds": UNKNOWN_TOPIC_OR_PARTITION (3): the broker does not have this topic or partition', 1799583546491, '\x1263fda55dc18fb3', '\x0107726566756e647300fbd8bed6c61b0568656c64096e6f20746f70696300');
INSERT INTO ottla_outbox (id, name, n, held, created, keys, records) VALUES ('\x2bdc9e1c58700000000002a059e319b2', 'shop', 2, 'an earlier row with the same key is held', 1799583546505, '\x1263fda55dc18fb3', '\x0107726566756e647300fbd8bed6c61b0568656c6407626568696e6400');
INSERT INTO ottla_outbox (id, name, n, held, created, keys, records) VALUES ('\xd89c9cc803ce0000000001fbf2a85943', 'shop', 3, NULL, 1799583546550, '\x05c39ef5b03c42ea', '\x01066f726465727302fbd8bed6c61b0573656e7405626f6f6b00');
INSERT INTO ottla_outbox (id, name, n, held, created, keys, records) VALUES ('\x870133e3399400000000017d7033d92f', 'shop', 4, NULL, 1799583546636, '\xb22f37c302087451b22f37c3020874510013ece7200429f6', '\x01066f726465727302fbd8bed6c61b07756e73656e740470656e020574726163650300ff046e756c6c00066f726465727301fbd8bed6c61b07756e73656e74010008696e766f6963657300fbd8bed6c61b0a746f6d6273746f6e650000');
INSERT INTO ottla_outbox (id, name, n, held, created, keys, records) VALUES ('\x870133e33994000000000204eb586ab0', 'shop', 5, NULL, 1799583546643, NULL, '\x0108696e766f6963657300fbd8bed6c61b00076e6f206b657900');
SELECT setval('ottla_journal_number', 5);
