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
INSERT INTO ottla_journal_name (name, cluster, mark) VALUES ('shop', '9luyaurgTw6YWPc_LhubOg', 'ELT3B23SZXBNSKUETWR2WVSBUE');
INSERT INTO ottla_journal_member (name, number, generation, holder, expires) VALUES ('shop', 1, 1, 'writer', 1);
INSERT INTO ottla_journal_member (name, number, generation, holder, expires) VALUES ('shop', 2, 1, 'writer', 1);
INSERT INTO ottla_journal_member (name, number, generation, holder, expires) VALUES ('shop', 3, 1, 'writer', 1);
INSERT INTO ottla_journal (name, member, n, part, key, created, records) VALUES ('shop', 2, 4, 1, 8938613072764538209, 1799151485732, '\x01066f726465727300fbd8bed6c61b05626f6f6b0573656e7400');
INSERT INTO ottla_journal (name, member, n, part, key, created, records) VALUES ('shop', 2, 5, 1, 8938613072764538209, 1799151486269, '\x01066f726465727300fbd8bed6c61b05626f6f6b15756e73656e742c206f662074686520677565737400');
INSERT INTO ottla_journal (name, member, n, part, key, created, records) VALUES ('shop', 2, 6, 1, 8938613072764538209, 1799151486276, '\x01066f726465727300fbd8bed6c61b05626f6f6b14756e73656e742c206f662074686520686f737400');
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES ('shop', '/sender', 2, '1 writer 1799151485486046 5 733', 4);
SELECT setval('ottla_journal_number', 6);
