CREATE TABLE ci_runner_personal_tokens (
    token_hash TEXT NOT NULL PRIMARY KEY,
    holder_id BIGINT NOT NULL,
    group_id BIGINT NOT NULL,
    parent_hash TEXT NOT NULL,
    account_id BIGINT NOT NULL,
    expires BIGINT
);
CREATE INDEX ci_runner_personal_tokens_holder ON ci_runner_personal_tokens (holder_id, expires)
