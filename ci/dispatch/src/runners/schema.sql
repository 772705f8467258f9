CREATE TABLE ci_runner_groups (
    id BIGINT NOT NULL PRIMARY KEY,
    holder_id BIGINT NOT NULL,
    name TEXT NOT NULL,
    name_key TEXT NOT NULL,
    repositories TEXT NOT NULL,
    created BIGINT NOT NULL,
    CONSTRAINT ci_runner_groups_name UNIQUE (holder_id, name_key)
);
CREATE TABLE ci_runner_tokens (
    id BIGINT NOT NULL PRIMARY KEY,
    kind TEXT NOT NULL,
    holder_id BIGINT NOT NULL,
    group_id BIGINT NOT NULL,
    token_hash TEXT NOT NULL,
    CONSTRAINT ci_runner_tokens_holder UNIQUE (holder_id, group_id)
);
CREATE INDEX ci_runner_tokens_hash ON ci_runner_tokens (token_hash);
CREATE TABLE ci_runners (
    id BIGINT NOT NULL PRIMARY KEY,
    kind TEXT NOT NULL,
    holder_id BIGINT NOT NULL,
    group_id BIGINT,
    revision BIGINT NOT NULL DEFAULT 0,
    uuid TEXT NOT NULL,
    secret_hash TEXT NOT NULL,
    name TEXT NOT NULL,
    version TEXT NOT NULL,
    labels TEXT NOT NULL,
    is_ephemeral BIGINT NOT NULL,
    is_disabled BIGINT NOT NULL DEFAULT 0,
    created BIGINT NOT NULL,
    last_seen BIGINT NOT NULL
);
CREATE INDEX ci_runners_uuid ON ci_runners (uuid);
CREATE INDEX ci_runners_holder ON ci_runners (holder_id, name);
CREATE INDEX ci_runners_group ON ci_runners (group_id);
CREATE INDEX ci_runners_contact ON ci_runners (last_seen)
