ALTER TABLE tokens ADD COLUMN user_agent TEXT NOT NULL DEFAULT '';
ALTER TABLE tokens ADD COLUMN address TEXT NOT NULL DEFAULT '';
CREATE TABLE current_encryption_key (
    id BIGINT NOT NULL PRIMARY KEY,
    key_id TEXT NOT NULL
);
CREATE TABLE two_factor (
    user_id BIGINT NOT NULL PRIMARY KEY REFERENCES users (id),
    seed TEXT NOT NULL,
    last_step BIGINT NOT NULL,
    failures BIGINT NOT NULL,
    first_failure BIGINT NOT NULL,
    created BIGINT NOT NULL
);
CREATE TABLE recovery_codes (
    user_id BIGINT NOT NULL REFERENCES users (id),
    hash TEXT NOT NULL,
    PRIMARY KEY (user_id, hash)
);
CREATE TABLE gpg_keys (
    id BIGINT NOT NULL PRIMARY KEY,
    user_id BIGINT NOT NULL REFERENCES users (id),
    fingerprint TEXT NOT NULL,
    content TEXT NOT NULL,
    is_verified BIGINT NOT NULL,
    created BIGINT NOT NULL,
    CONSTRAINT gpg_keys_fingerprint UNIQUE (user_id, fingerprint)
)
