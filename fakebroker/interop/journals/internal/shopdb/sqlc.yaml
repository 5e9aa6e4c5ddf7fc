# The queries of the manual's recipe for sqlc. 'sqlc generate' writes the Go files of this directory.
version: "2"
sql:
  - engine: postgresql
    schema: shop.sql
    queries: shop.sql
    gen:
      go: { package: shopdb, out: ., sql_package: pgx/v5 }
