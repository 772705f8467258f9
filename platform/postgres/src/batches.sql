-- Batches only insert here. A read would lock an index page that the others write.
CREATE TABLE _devflow_outcomes (
    id BYTEA NOT NULL PRIMARY KEY,
    -- The transaction's id.
    token BIGINT NOT NULL,
    -- Like all times here, in milliseconds since 1970.
    deadline BIGINT NOT NULL,
    -- The buckets of its topics, or NULL without any.
    buckets SMALLINT[],
    outcome BYTEA NOT NULL
);
CREATE INDEX _devflow_outcomes_deadline ON _devflow_outcomes (deadline);
CREATE INDEX _devflow_outcomes_token ON _devflow_outcomes (token) WHERE buckets IS NOT NULL;

-- A time after the deadlines of all forgotten ids. It is a sequence, because those are read outside any snapshot.
CREATE SEQUENCE _devflow_forgotten;
CREATE FUNCTION _devflow_now() RETURNS BIGINT LANGUAGE plpgsql AS $$
BEGIN
    RETURN greatest(floor(date_part('epoch', clock_timestamp()) * 1000)::bigint,
        (SELECT last_value FROM devflow._devflow_forgotten));
END $$;

-- Stores an outcome. It fails with 23505 if the id is known, and else with DF001 and the time if the deadline is refused.
CREATE FUNCTION _devflow_remember(batch BYTEA, until BIGINT, lifetime BIGINT, max_lifetime BIGINT, topics SMALLINT[], result BYTEA)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    moment BIGINT;
BEGIN
    INSERT INTO devflow._devflow_outcomes VALUES (batch, pg_current_xact_id()::text::bigint,
        coalesce(until, devflow._devflow_now() + lifetime), nullif(topics, '{}'), result);
    -- The clock is read second, so it is past the deadline if the id has just been forgotten.
    moment := devflow._devflow_now();
    IF until NOT BETWEEN moment AND moment + max_lifetime THEN
        RAISE 'the batch missed its deadline' USING ERRCODE = 'DF001', DETAIL = moment;
    END IF;
    IF random() < nullif(current_setting('devflow.test_conflict_rate', true), '')::float8 THEN
        RAISE 'devflow.test_conflict_rate forces a conflict' USING ERRCODE = 'serialization_failure';
    END IF;
END $$;

-- Deletes outcomes whose retention has ended, and returns their number. The lock keeps the sequence from going back.
CREATE FUNCTION _devflow_forget(retention BIGINT, most BIGINT) RETURNS BIGINT LANGUAGE plpgsql AS $$
DECLARE
    horizon BIGINT := devflow._devflow_now() - retention;
    deleted BIGINT := 0;
    latest BIGINT;
BEGIN
    IF pg_try_advisory_xact_lock(1684371046, 3) THEN
        WITH gone AS (
            DELETE FROM devflow._devflow_outcomes WHERE ctid = ANY (ARRAY(
                SELECT ctid FROM devflow._devflow_outcomes WHERE deadline < horizon ORDER BY deadline LIMIT most))
            RETURNING deadline
        ) SELECT count(*), max(deadline) INTO deleted, latest FROM gone;
        PERFORM setval('devflow._devflow_forgotten', latest + 1) FROM devflow._devflow_forgotten WHERE last_value <= latest;
    END IF;
    RETURN deleted;
END $$;

-- The primary's timeline. A standby needs privileges to ask for its own, so it reads the one that it has replayed.
CREATE TABLE _devflow_timeline (timeline BIGINT NOT NULL PRIMARY KEY);
INSERT INTO _devflow_timeline VALUES (1);

-- Returns the position in the WAL that a primary has flushed or a standby has replayed. The timeline is above bit 51.
CREATE FUNCTION _devflow_position() RETURNS BIGINT LANGUAGE plpgsql AS $$
DECLARE
    line BIGINT;
    lsn PG_LSN;
BEGIN
    IF pg_is_in_recovery() THEN
        SELECT timeline INTO line FROM devflow._devflow_timeline;
        lsn := pg_last_wal_replay_lsn();
    ELSE
        lsn := pg_current_wal_flush_lsn();
        line := ('x' || left(pg_walfile_name(lsn), 8))::bit(32)::bigint;
        -- An idle server flushes only full pages, and no standby can replay half a record. A commit flushes the rest.
        IF (lsn - '0/0') % current_setting('wal_block_size')::integer = 0 THEN
            PERFORM pg_current_xact_id();
        END IF;
    END IF;
    RETURN line * (1::bigint << 51) + (lsn - '0/0')::bigint;
END $$;

-- Only 1.1.0 uses _devflow_requests. Its remote frontends take a standby for current if it has the last row, which no
-- longer follows. An unlogged child makes the table unreadable on standbys, so they read from the primary. The new row
-- does the same until a standby has replayed this.
LOCK TABLE _devflow_requests;
CREATE UNLOGGED TABLE _devflow_requests_barrier (PRIMARY KEY (sequence), UNIQUE (id)) INHERITS (_devflow_requests);
INSERT INTO _devflow_requests (sequence, id, outcome) SELECT coalesce(max(sequence), 0) + 1, '', '' FROM _devflow_requests;
