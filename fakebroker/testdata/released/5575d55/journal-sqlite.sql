CREATE TABLE IF NOT EXISTS ottla_journal_name (
	name TEXT PRIMARY KEY, cluster TEXT NOT NULL, mark TEXT NOT NULL);
CREATE TABLE IF NOT EXISTS ottla_journal_position (
	name TEXT, topic TEXT, part INTEGER, incarnation TEXT NOT NULL, next INTEGER NOT NULL,
	PRIMARY KEY (name, topic, part));
CREATE TABLE IF NOT EXISTS ottla_outbox (
	id BLOB PRIMARY KEY, name TEXT NOT NULL, n INTEGER NOT NULL, unit INTEGER, held TEXT, created INTEGER NOT NULL, keys BLOB,
	records BLOB NOT NULL);
CREATE INDEX IF NOT EXISTS ottla_outbox_order ON ottla_outbox (name, n, id);
CREATE INDEX IF NOT EXISTS ottla_outbox_next ON ottla_outbox (name, n, id) WHERE held IS NULL;
CREATE TABLE IF NOT EXISTS ottla_outbox_sender (
	name TEXT PRIMARY KEY, holder TEXT NOT NULL, expires INTEGER NOT NULL, yields INTEGER NOT NULL, trouble TEXT NOT NULL);
CREATE TABLE IF NOT EXISTS ottla_outbox_position (
	name TEXT PRIMARY KEY, stamp INTEGER NOT NULL, next INTEGER NOT NULL, receipt INTEGER NOT NULL, may_repeat INTEGER NOT NULL);
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES ('shop', 'input', -1, 'new-group', 0);
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES ('shop', 'input', 1, '313lbo6vTw-CR5Ne5CliCw', 1);
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES ('shop', 'input', 0, '313lbo6vTw-CR5Ne5CliCw', 3);
INSERT INTO ottla_outbox_sender (name, holder, expires, yields, trouble) VALUES ('shop', 'writer', 1, 0, '');
INSERT INTO ottla_journal_name (name, cluster, mark) VALUES ('shop', '4zPXgk8sSPaigzANm5sXxw', '6S5AG2T67DMEEB7ORK3YH2UW3E');
INSERT INTO ottla_outbox_position (name, stamp, next, receipt, may_repeat) VALUES ('shop', 1672300320735753733, 1, 599593928419744584, 0);
INSERT INTO ottla_outbox (id, name, n, unit, held, created, keys, records) VALUES (x'78fd084260a5000000000113e62fd721', 'shop', 1, 7741718371437651328, 'topic "refunds": UNKNOWN_TOPIC_OR_PARTITION (3): the broker does not have this topic or partition', 1799434850273, x'1263fda55dc18fb3', x'0107726566756e647300fbd8bed6c61b0568656c64096e6f20746f70696300');
INSERT INTO ottla_outbox (id, name, n, unit, held, created, keys, records) VALUES (x'78fd084260a50000000002b5687ddae4', 'shop', 2, 7570880374037129019, 'an earlier row with the same key is held', 1799434850278, x'1263fda55dc18fb3', x'0107726566756e647300fbd8bed6c61b0568656c6407626568696e6400');
INSERT INTO ottla_outbox (id, name, n, unit, held, created, keys, records) VALUES (x'2fc3e2de6ba2000000000196635308ee', 'shop', 3, 2800799842223046366, NULL, 1799434850293, x'05c39ef5b03c42ea', x'01066f726465727302fbd8bed6c61b0573656e7405626f6f6b00');
INSERT INTO ottla_outbox (id, name, n, unit, held, created, keys, records) VALUES (x'e85529d5f8fe0000000001d5f9f53a4d', 'shop', 4, 7616358830203599856, NULL, 1799434850329, x'b22f37c302087451b22f37c3020874510013ece7200429f6', x'01066f726465727302fbd8bed6c61b07756e73656e740470656e020574726163650300ff046e756c6c00066f726465727301fbd8bed6c61b07756e73656e74010008696e766f6963657300fbd8bed6c61b0a746f6d6273746f6e650000');
INSERT INTO ottla_outbox (id, name, n, unit, held, created, keys, records) VALUES (x'e85529d5f8fe0000000002bde4db4824', 'shop', 5, 4406221634644187185, NULL, 1799434850330, NULL, x'0108696e766f6963657300fbd8bed6c61b00076e6f206b657900');
