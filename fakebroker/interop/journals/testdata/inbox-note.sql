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
INSERT INTO ottla_journal_name (name, cluster, mark) VALUES ('shop', 'MYrG0WG4QD-UQB9bem1Yyg', '5SK47OCJGVOLWEA7VBTB2ED7WS');
INSERT INTO ottla_journal_member (name, number, generation, holder, expires) VALUES ('shop', 1, 1, 'writer', 1);
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES ('shop', 'input', -1, 'new-group', 0);
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES ('shop', 'input', 0, 'rkAqn4IGS-WYEjO4Jkggaw', 1);
UPDATE ottla_journal_number SET n = 1;
