CREATE TABLE _devflow_migrations (
    number BIGINT NOT NULL PRIMARY KEY,
    name TEXT NOT NULL,
    text_hash BYTEA NOT NULL
);
CREATE TABLE _devflow_module_migrations (
    sequence BIGINT GENERATED ALWAYS AS IDENTITY,
    module TEXT COLLATE "C" NOT NULL,
    number BIGINT NOT NULL,
    name TEXT NOT NULL,
    sql TEXT NOT NULL,
    text_hash BYTEA NOT NULL,
    PRIMARY KEY (module, number)
);
CREATE TABLE _devflow_requests (
    sequence BIGINT NOT NULL PRIMARY KEY,
    id BYTEA NOT NULL UNIQUE,
    outcome BYTEA NOT NULL
);
-- Integer parameters are BIGINT, which the built-in function does not take.
CREATE FUNCTION substr(TEXT, BIGINT) RETURNS TEXT IMMUTABLE LANGUAGE sql
    AS 'SELECT pg_catalog.substr($1, $2::integer)';
CREATE FUNCTION substr(TEXT, BIGINT, BIGINT) RETURNS TEXT IMMUTABLE LANGUAGE sql
    AS 'SELECT pg_catalog.substr($1, $2::integer, $3::integer)';
