CREATE TYPE state AS ENUM ('NEW', 'PAID');
CREATE TABLE orders (
  id bigint PRIMARY KEY, item text NOT NULL, code varchar(10), flag char(2), quantity smallint NOT NULL, stock integer,
  price numeric(10,2) NOT NULL, discount numeric(10,2), exact numeric, fee money, weight real, ratio double precision,
  paid boolean, day date, clock time, created timestamp NOT NULL, shipped timestamptz, delay interval, token uuid,
  extra jsonb, raw bytea, tags text[], sizes integer[], state state, address inet);
ALTER TABLE orders REPLICA IDENTITY FULL;
INSERT INTO orders VALUES (7, 'tea', 'T-1', 'de', -32768, 2147483647, 12345678.90, -0.05, 3.14159, 2.50, 1.5, 0.1,
  true, '2026-01-31', '09:30:00.123456', '2026-01-31 09:30:00.123456', '2026-02-01 10:00:00+01', '1 day 2 hours',
  '123e4567-e89b-12d3-a456-426614174000', '{"a": [1, null]}', '\x0001ff', '{green,"süß"}', '{1,2}', 'NEW', '192.0.2.1');
-- The connector starts here, and takes its snapshot.
INSERT INTO orders (id, item, quantity, price, created) VALUES (9007199254740993, 'pen', 1, 0.99, '1969-12-31 23:59:59');
UPDATE orders SET state = 'PAID', ratio = 'NaN' WHERE id = 7;
DELETE FROM orders WHERE id = 9007199254740993;
