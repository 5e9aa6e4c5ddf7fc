CREATE TABLE IF NOT EXISTS ottla_journal_name (
	name VARBINARY(200) PRIMARY KEY, cluster BLOB NOT NULL, mark BLOB NOT NULL) ENGINE = InnoDB;
CREATE TABLE IF NOT EXISTS ottla_journal_position (
	name VARBINARY(200), topic VARBINARY(249), part INT, incarnation MEDIUMBLOB NOT NULL, next BIGINT NOT NULL,
	PRIMARY KEY (name, topic, part)) ENGINE = InnoDB;
CREATE TABLE IF NOT EXISTS ottla_outbox (
	id BINARY(16) PRIMARY KEY, name VARBINARY(200) NOT NULL, unit BINARY(16) NOT NULL,
	held TEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin, created BIGINT NOT NULL, key_hashes LONGBLOB, records LONGBLOB NOT NULL,
	KEY by_unit (unit)) ENGINE = InnoDB COMMENT = 'ottla journal tables, version 1';
CREATE TABLE IF NOT EXISTS ottla_outbox_position (
	name VARBINARY(200) PRIMARY KEY, stamp BIGINT NOT NULL, next BIGINT NOT NULL, receipt BIGINT NOT NULL,
	may_repeat BIGINT NOT NULL) ENGINE = InnoDB;
CREATE TABLE IF NOT EXISTS ottla_outbox_seal (
	unit BINARY(16) PRIMARY KEY, name VARBINARY(200) NOT NULL, n BIGINT NOT NULL AUTO_INCREMENT,
	state ENUM('waiting', 'held', 'sent', 'empty', 'probe', 'floor') CHARACTER SET ascii NOT NULL DEFAULT 'waiting',
	row_total BIGINT NOT NULL DEFAULT 1, byte_total BIGINT NOT NULL DEFAULT 0, drawn BIGINT,
	KEY by_number (n), KEY by_state (name, state, n)) ENGINE = InnoDB;
CREATE TABLE IF NOT EXISTS ottla_outbox_sender (
	name VARBINARY(200) PRIMARY KEY, holder BLOB NOT NULL, expires BIGINT NOT NULL, yields BOOLEAN NOT NULL,
	trouble MEDIUMBLOB NOT NULL) ENGINE = InnoDB;
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES (_binary x'73686f70', _binary x'696e707574', -3, _binary x'65706f6368313d5a6b4d4f6b65696a53675750583662666879397777772c30', 1);
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES (_binary x'73686f70', _binary x'696e707574', -2, _binary x'65706f6368313d5a6b4d4f6b65696a53675750583662666879397777772c30', 3);
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES (_binary x'73686f70', _binary x'696e707574', -1, _binary x'6e65772d67726f7570', 0);
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES (_binary x'73686f70', _binary x'696e707574', 0, _binary x'5a6b4d4f6b65696a5367575058366266687939777777', 3);
INSERT INTO ottla_journal_position (name, topic, part, incarnation, next) VALUES (_binary x'73686f70', _binary x'696e707574', 1, _binary x'5a6b4d4f6b65696a5367575058366266687939777777', 1);
INSERT INTO ottla_outbox_sender (name, holder, expires, yields, trouble) VALUES (_binary x'73686f70', 'writer', 1, 0, _binary x'');
INSERT INTO ottla_journal_name (name, cluster, mark) VALUES (_binary x'73686f70', _binary x'4a38324d7062673851413234765639394542434d7167', _binary x'4b5550525358594443504a325a55424e555a583442545650444b');
INSERT INTO ottla_outbox_position (name, stamp, next, receipt, may_repeat) VALUES (_binary x'73686f70', 4137553648451786722, 1, 1246311433607088006, 0);
INSERT INTO ottla_outbox (id, name, unit, held, created, key_hashes, records) VALUES (_binary x'09a99151f45500000000010252cda5fe', _binary x'73686f70', _binary x'09a99151f45500000000010252cda5fe', NULL, 1799464077568, _binary x'b22f37c302087451b22f37c3020874510013ece7200429f6', _binary x'01066f726465727302fbd8bed6c61b07756e73656e740470656e020574726163650300ff046e756c6c00066f726465727301fbd8bed6c61b07756e73656e74010008696e766f6963657300fbd8bed6c61b0a746f6d6273746f6e650000');
INSERT INTO ottla_outbox (id, name, unit, held, created, key_hashes, records) VALUES (_binary x'09a99151f45500000000021f478e86f8', _binary x'73686f70', _binary x'09a99151f45500000000021f478e86f8', NULL, 1799464077573, _binary x'', _binary x'0108696e766f6963657300fbd8bed6c61b00076e6f206b657900');
INSERT INTO ottla_outbox (id, name, unit, held, created, key_hashes, records) VALUES (_binary x'7545b37d762d0000000001c6f25b8741', _binary x'73686f70', _binary x'7545b37d762d0000000001c6f25b8741', _binary x'746f7069632022726566756e6473223a20554e4b4e4f574e5f544f5049435f4f525f504152544954494f4e202833293a207468652062726f6b657220646f6573206e6f742068617665207468697320746f706963206f7220706172746974696f6e', 1799464077308, _binary x'1263fda55dc18fb3', _binary x'0107726566756e647300fbd8bed6c61b0568656c64096e6f20746f70696300');
INSERT INTO ottla_outbox (id, name, unit, held, created, key_hashes, records) VALUES (_binary x'7545b37d762d0000000002dd0746d08e', _binary x'73686f70', _binary x'7545b37d762d0000000002dd0746d08e', _binary x'616e206561726c69657220726f772077697468207468652073616d65206b65792069732068656c64', 1799464077311, _binary x'1263fda55dc18fb3', _binary x'0107726566756e647300fbd8bed6c61b0568656c6407626568696e6400');
INSERT INTO ottla_outbox (id, name, unit, held, created, key_hashes, records) VALUES (_binary x'c6e604d69a120000000001b21b46c681', _binary x'73686f70', _binary x'c6e604d69a120000000001b21b46c681', NULL, 1799464077390, _binary x'05c39ef5b03c42ea', _binary x'01066f726465727302fbd8bed6c61b0573656e7405626f6f6b00');
INSERT INTO ottla_outbox_seal (unit, name, n, state, row_total, byte_total, drawn) VALUES (_binary x'09a99151f45500000000010252cda5fe', _binary x'73686f70', 5, _binary x'77616974696e67', 1, 93, NULL);
INSERT INTO ottla_outbox_seal (unit, name, n, state, row_total, byte_total, drawn) VALUES (_binary x'09a99151f45500000000021f478e86f8', _binary x'73686f70', 6, _binary x'77616974696e67', 1, 26, NULL);
INSERT INTO ottla_outbox_seal (unit, name, n, state, row_total, byte_total, drawn) VALUES (_binary x'7545b37d762d0000000001c6f25b8741', _binary x'73686f70', 2, _binary x'68656c64', 1, 31, NULL);
INSERT INTO ottla_outbox_seal (unit, name, n, state, row_total, byte_total, drawn) VALUES (_binary x'7545b37d762d0000000002dd0746d08e', _binary x'73686f70', 3, _binary x'68656c64', 1, 29, NULL);
INSERT INTO ottla_outbox_seal (unit, name, n, state, row_total, byte_total, drawn) VALUES (_binary x'c6e604d69a120000000001b21b46c681', _binary x'73686f70', 4, _binary x'77616974696e67', 1, 26, NULL);
INSERT INTO ottla_outbox_seal (unit, name, n, state, row_total, byte_total, drawn) VALUES (_binary x'e775e64bf3ad1aa168c1ae16a70aa264', _binary x'73686f70', 1, _binary x'70726f6265', 1, 0, 1799464077209);
