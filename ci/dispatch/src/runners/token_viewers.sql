CREATE TABLE ci_runner_token_viewers (
    holder_id BIGINT NOT NULL,
    token_hash TEXT NOT NULL,
    account_id BIGINT NOT NULL,
    PRIMARY KEY (holder_id, token_hash, account_id)
)
