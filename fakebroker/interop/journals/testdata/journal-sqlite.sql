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
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES ('shop', 'input', 1, 'NdnnhhE4R0W2jhYP_VFq4A', 1);
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES ('shop', 'input', 0, 'NdnnhhE4R0W2jhYP_VFq4A', 3);
INSERT INTO ottla_outbox_sender (name, holder, expires, yields, trouble) VALUES ('shop', 'writer', 1, 0, '');
INSERT INTO ottla_journal_name (name, cluster, mark) VALUES ('shop', '0Auig8ChSeOD0E7xm1kyIw', 'GGKH6HOHEKMYCDCVXNA7O4MOKX');
INSERT INTO ottla_outbox_position (name, stamp, next, receipt, may_repeat) VALUES ('shop', 1690866327200557537, 1, 1084216836962059545, 0);
INSERT INTO ottla_outbox (id, name, n, unit, held, created, keys, records) VALUES (x'0a04ecf21bdc0000000001200b8880c3', 'shop', 1, 4373364917803485375, 'topic "refunds": UNKNOWN_TOPIC_OR_PARTITION (3): the broker does not have this topic or partition', 1799175977347, x'1263fda55dc18fb3', x'0107726566756e647300fbd8bed6c61b0568656c64096e6f20746f70696300');
INSERT INTO ottla_outbox (id, name, n, unit, held, created, keys, records) VALUES (x'0a04ecf21bdc0000000002f1d77c4b4f', 'shop', 2, 5883102836541526411, 'an earlier row with the same key is held', 1799175977349, x'1263fda55dc18fb3', x'0107726566756e647300fbd8bed6c61b0568656c6407626568696e6400');
INSERT INTO ottla_outbox (id, name, n, unit, held, created, keys, records) VALUES (x'd3c198b855160000000001e472959a6a', 'shop', 3, 1749166175051184317, NULL, 1799175977364, x'05c39ef5b03c42ea', x'01066f726465727302fbd8bed6c61b0573656e7405626f6f6b00');
INSERT INTO ottla_outbox (id, name, n, unit, held, created, keys, records) VALUES (x'01db44d7ea5d0000000001eafe2c0644', 'shop', 4, 7752242495647244933, NULL, 1799175977404, x'b22f37c302087451b22f37c3020874510013ece7200429f6', x'01066f726465727302fbd8bed6c61b07756e73656e740470656e020574726163650300ff046e756c6c00066f726465727301fbd8bed6c61b07756e73656e74010008696e766f6963657300fbd8bed6c61b0a746f6d6273746f6e650000');
INSERT INTO ottla_outbox (id, name, n, unit, held, created, keys, records) VALUES (x'01db44d7ea5d0000000002dcb58483cb', 'shop', 5, 4228773319407881161, NULL, 1799175977404, NULL, x'0108696e766f6963657300fbd8bed6c61b00076e6f206b657900');
