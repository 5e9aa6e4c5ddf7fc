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
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES ('shop', 'input', -3, 'epoch1=A_ry2CcUQUST6ivaSOSkhg,0', 1);
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES ('shop', 'input', 0, 'A_ry2CcUQUST6ivaSOSkhg', 1);
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES ('shop', 'input', -2, 'epoch1=A_ry2CcUQUST6ivaSOSkhg,0', 3);
INSERT INTO ottla_outbox_sender (name, holder, expires, yields, trouble) VALUES ('shop', 'writer', 1, 0, '');
INSERT INTO ottla_journal_name (name, cluster, mark) VALUES ('shop', 'n1IJquHnTG26MOBuRe_fhg', 'DFMWEFNNW4SJECTF4L2VK7AOAK');
INSERT INTO ottla_outbox_position (name, stamp, next, receipt, may_repeat) VALUES ('shop', 1961474587403398777, 1, 1287555938144190415, 0);
