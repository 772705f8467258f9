CREATE TABLE signing_keys (
    number BIGINT NOT NULL PRIMARY KEY,
    public_key TEXT NOT NULL,
    created BIGINT NOT NULL
)
