-- A row lives for one attempt at a batch, so it needs no log.
CREATE UNLOGGED TABLE _devflow_forwarded (
    id BIGINT NOT NULL PRIMARY KEY,
    version INTEGER NOT NULL,
    queued TIMESTAMPTZ NOT NULL DEFAULT clock_timestamp(),
    batch BYTEA NOT NULL,
    is_claimed BOOLEAN NOT NULL DEFAULT false,
    outcome BYTEA
);
-- Deletes a row and returns its outcome: empty if it was not claimed in time, and NULL if it is unknown.
CREATE FUNCTION _devflow_await(wanted BIGINT, claim_within INTERVAL, finish_within INTERVAL)
RETURNS BYTEA LANGUAGE plpgsql AS $$
DECLARE
    began TIMESTAMPTZ := clock_timestamp();
    result BYTEA;
BEGIN
    WHILE clock_timestamp() < began + finish_within LOOP
        PERFORM pg_sleep(0.003);
        PERFORM FROM _devflow_forwarded
        WHERE id = wanted AND (outcome IS NOT NULL OR NOT is_claimed AND clock_timestamp() > began + claim_within);
        EXIT WHEN FOUND;
    END LOOP;
    DELETE FROM _devflow_forwarded WHERE id = wanted
    RETURNING CASE WHEN is_claimed THEN outcome ELSE '' END INTO result;
    -- The rows of senders that were disconnected.
    DELETE FROM _devflow_forwarded WHERE queued < began - interval '10 min';
    RETURN result;
END $$;
