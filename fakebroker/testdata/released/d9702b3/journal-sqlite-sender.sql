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
INSERT INTO ottla_journal_name (name, cluster, mark) VALUES ('shop', 'bTWkp4RJQBayWSqGc6qT7w', 'WVII5CQ2Q64EIC2JN7QMMWUM3T');
INSERT INTO ottla_journal_member (name, number, generation, holder, expires) VALUES ('shop', 1, 1, 'writer', 1);
INSERT INTO ottla_journal_member (name, number, generation, holder, expires) VALUES ('shop', 2, 3, 'writer', 1);
INSERT INTO ottla_journal_member (name, number, generation, holder, expires) VALUES ('shop', 3, 1, 'writer', 1);
INSERT INTO ottla_journal (name, member, n, part, key, created, records) VALUES ('shop', 2, 6, 1, 8938613072764538209, 1799151484165, x'01066f726465727300fbd8bed6c61b05626f6f6b0573656e7400');
INSERT INTO ottla_journal (name, member, n, part, key, created, records) VALUES ('shop', 2, 7, 1, 8938613072764538209, 1799151484197, x'01066f726465727300fbd8bed6c61b05626f6f6b15756e73656e742c206f662074686520677565737400');
INSERT INTO ottla_journal (name, member, n, part, key, created, records) VALUES ('shop', 2, 8, 1, 8938613072764538209, 1799151484202, x'01066f726465727300fbd8bed6c61b05626f6f6b14756e73656e742c206f662074686520686f737400');
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES ('shop', '/sender', 2, '3 writer 7', 6);
UPDATE ottla_journal_number SET n = 8;
