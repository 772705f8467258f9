CREATE TABLE two_factor_requirements (
    owner_id BIGINT NOT NULL PRIMARY KEY
);
ALTER TABLE users ADD COLUMN service_of BIGINT CHECK (service_of IS NULL OR (password = '' AND is_admin = 0 AND is_restricted = 1));
CREATE INDEX users_service ON users (service_of, is_deleted);
ALTER TABLE tokens ADD COLUMN is_expiry_announced BIGINT NOT NULL DEFAULT 0;
CREATE TABLE service_token_issuers (
    account_id BIGINT NOT NULL,
    issuer_id BIGINT NOT NULL,
    PRIMARY KEY (account_id, issuer_id)
)
