CREATE TABLE orders (id TEXT PRIMARY KEY, item TEXT NOT NULL);

-- name: CreateOrder :exec
INSERT INTO orders (id, item) VALUES ($1, $2);
