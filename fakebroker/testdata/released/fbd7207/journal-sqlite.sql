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
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES ('shop', 'input', 1, 'dIfu5txsQwKW30c46rJTrQ', 1);
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES ('shop', 'input', -3, 'epoch1=dIfu5txsQwKW30c46rJTrQ,0', 1);
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES ('shop', 'input', 0, 'dIfu5txsQwKW30c46rJTrQ', 3);
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES ('shop', 'input', -2, 'epoch1=dIfu5txsQwKW30c46rJTrQ,0', 3);
INSERT INTO ottla_outbox_sender (name, holder, expires, yields, trouble) VALUES ('shop', 'writer', 1, 0, '');
INSERT INTO ottla_journal_name (name, cluster, mark) VALUES ('shop', 'kkhivfLMREeRNKv81gG83w', '4VESJEHCJR33IZ22FHG4F7ZKSL');
INSERT INTO ottla_outbox_position (name, stamp, next, receipt, may_repeat) VALUES ('shop', 3291618241296478204, 1, 525417107248474789, 0);
INSERT INTO ottla_outbox (id, name, n, unit, held, created, keys, records) VALUES (x'b212ca5fa15f0000000001b9d43638e7', 'shop', 1, 850826429612408124, 'topic "refunds": UNKNOWN_TOPIC_OR_PARTITION (3): the broker does not have this topic or partition', 1799583541089, x'1263fda55dc18fb3', x'0107726566756e647300fbd8bed6c61b0568656c64096e6f20746f70696300');
INSERT INTO ottla_outbox (id, name, n, unit, held, created, keys, records) VALUES (x'b212ca5fa15f000000000228b9397979', 'shop', 2, 8829892564791099588, 'an earlier row with the same key is held', 1799583541091, x'1263fda55dc18fb3', x'0107726566756e647300fbd8bed6c61b0568656c6407626568696e6400');
INSERT INTO ottla_outbox (id, name, n, unit, held, created, keys, records) VALUES (x'5a79a88aae260000000001ff9dd98eee', 'shop', 3, 3533596036538509030, NULL, 1799583541111, x'05c39ef5b03c42ea', x'01066f726465727302fbd8bed6c61b0573656e7405626f6f6b00');
INSERT INTO ottla_outbox (id, name, n, unit, held, created, keys, records) VALUES (x'1e0f49389ce300000000014cd58e4da7', 'shop', 4, 5683346215068773632, NULL, 1799583541202, x'b22f37c302087451b22f37c3020874510013ece7200429f6', x'01066f726465727302fbd8bed6c61b07756e73656e740470656e020574726163650300ff046e756c6c00066f726465727301fbd8bed6c61b07756e73656e74010008696e766f6963657300fbd8bed6c61b0a746f6d6273746f6e650000');
INSERT INTO ottla_outbox (id, name, n, unit, held, created, keys, records) VALUES (x'1e0f49389ce30000000002815a3a5119', 'shop', 5, 9068252756008150082, NULL, 1799583541202, NULL, x'0108696e766f6963657300fbd8bed6c61b00076e6f206b657900');
