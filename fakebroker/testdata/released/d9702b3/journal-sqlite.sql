CREATE TABLE IF NOT EXISTS ottla_journal_name (
	name TEXT PRIMARY KEY, cluster TEXT NOT NULL, mark TEXT NOT NULL);
CREATE TABLE IF NOT EXISTS ottla_journal_member (
	name TEXT, number INTEGER, generation INTEGER, holder TEXT NOT NULL, expires INTEGER NOT NULL,
	PRIMARY KEY (name, number));
CREATE TABLE IF NOT EXISTS ottla_journal (
	name TEXT, member INTEGER, n INTEGER, part INTEGER, key INTEGER NOT NULL, created INTEGER NOT NULL, records BLOB,
	PRIMARY KEY (name, member, n, part));
CREATE INDEX IF NOT EXISTS ottla_journal_key ON ottla_journal (key, member, n);
CREATE TABLE IF NOT EXISTS ottla_journal_position (
	name TEXT, topic TEXT, part INTEGER, incarnation TEXT NOT NULL, next INTEGER NOT NULL,
	PRIMARY KEY (name, topic, part));
CREATE TABLE IF NOT EXISTS ottla_journal_number (id INTEGER PRIMARY KEY CHECK (id = 1), n INTEGER NOT NULL);
INSERT INTO ottla_journal_number (id, n) VALUES (1, 0) ON CONFLICT DO NOTHING;
INSERT INTO ottla_journal_name (name, cluster, mark) VALUES ('shop', 'EBUpFfX2RrqphbohFb7G-w', 'YHGY57ZH3OD755RGI4QLN2E4KW');
INSERT INTO ottla_journal_member (name, number, generation, holder, expires) VALUES ('shop', 1, 1, 'writer', 1);
INSERT INTO ottla_journal (name, member, n, part, key, created, records) VALUES ('shop', 1, 2, 1, 6330045671314848706, 1799151486778, x'01066f726465727302fbd8bed6c61b0573656e7405626f6f6b00');
INSERT INTO ottla_journal (name, member, n, part, key, created, records) VALUES ('shop', 1, 3, 1, 1152106777170329619, 1799151486820, x'01066f726465727302fbd8bed6c61b07756e73656e740470656e020574726163650300ff046e756c6c00066f726465727301fbd8bed6c61b07756e73656e74010008696e766f6963657300fbd8bed6c61b0a746f6d6273746f6e650000');
INSERT INTO ottla_journal (name, member, n, part, key, created, records) VALUES ('shop', 1, 3, 2, 8889707677604518278, 1799151486821, NULL);
INSERT INTO ottla_journal (name, member, n, part, key, created, records) VALUES ('shop', 1, 4, 1, 0, 1799151486846, x'0108696e766f6963657300fbd8bed6c61b00076e6f206b657900');
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES ('shop', 'input', -1, 'new-group', 0);
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES ('shop', 'input', 0, '8OHVssoZTT2i95IE6rgFKg', 3);
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES ('shop', 'input', 1, '8OHVssoZTT2i95IE6rgFKg', 1);
UPDATE ottla_journal_number SET n = 4;
