CREATE TABLE IF NOT EXISTS ottla_journal_name (
	name VARCHAR(200) PRIMARY KEY, cluster TEXT NOT NULL, mark TEXT NOT NULL);
CREATE TABLE IF NOT EXISTS ottla_journal_member (
	name VARCHAR(200), number INT, generation BIGINT, holder TEXT NOT NULL, expires BIGINT NOT NULL,
	PRIMARY KEY (name, number), UNIQUE (name, number, generation));
CREATE TABLE IF NOT EXISTS ottla_journal (
	name VARCHAR(200), member INT, n BIGINT, part INT, key BIGINT NOT NULL, created BIGINT NOT NULL, records BYTEA,
	PRIMARY KEY (name, member, n, part));
CREATE INDEX IF NOT EXISTS ottla_journal_key ON ottla_journal (key, member, n);
CREATE TABLE IF NOT EXISTS ottla_journal_position (
	name VARCHAR(200), topic VARCHAR(249), part INT, incarnation TEXT NOT NULL, next BIGINT NOT NULL,
	PRIMARY KEY (name, topic, part));
CREATE SEQUENCE IF NOT EXISTS ottla_journal_number;
INSERT INTO ottla_journal_name (name, cluster, mark) VALUES ('shop', 'DraaScEcRt-cyRqDdW17gA', 'QJZVIIXMBBPRAWK76H2STG2JK5');
INSERT INTO ottla_journal_member (name, number, generation, holder, expires) VALUES ('shop', 1, 1, 'writer', 1);
INSERT INTO ottla_journal (name, member, n, part, key, created, records) VALUES ('shop', 1, 2, 1, 6330045671314848706, 1799151488574, '\x01066f726465727302fbd8bed6c61b0573656e7405626f6f6b00');
INSERT INTO ottla_journal (name, member, n, part, key, created, records) VALUES ('shop', 1, 3, 1, 1152106777170329619, 1799151488584, '\x01066f726465727302fbd8bed6c61b07756e73656e740470656e020574726163650300ff046e756c6c00066f726465727301fbd8bed6c61b07756e73656e74010008696e766f6963657300fbd8bed6c61b0a746f6d6273746f6e650000');
INSERT INTO ottla_journal (name, member, n, part, key, created, records) VALUES ('shop', 1, 3, 2, 8889707677604518278, 1799151488584, NULL);
INSERT INTO ottla_journal (name, member, n, part, key, created, records) VALUES ('shop', 1, 4, 1, 0, 1799151488585, '\x0108696e766f6963657300fbd8bed6c61b00076e6f206b657900');
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES ('shop', 'input', -1, 'new-group', 0);
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES ('shop', 'input', 1, 'UH_TxfiUTO6i0KNkIynJ1Q', 1);
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES ('shop', 'input', 0, 'UH_TxfiUTO6i0KNkIynJ1Q', 3);
SELECT setval('ottla_journal_number', 4);
