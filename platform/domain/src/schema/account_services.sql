ALTER TABLE users ADD COLUMN shows_email BIGINT NOT NULL DEFAULT 0;
ALTER TABLE users ADD COLUMN max_repositories BIGINT NOT NULL DEFAULT -1;
ALTER TABLE users ADD COLUMN may_create_organizations BIGINT NOT NULL DEFAULT 1;
CREATE INDEX users_skeleton ON users (replace(replace(replace(replace(replace(replace(replace(name_key, '-', ''), '_', ''), '.', ''), '0', 'o'), '1', 'l'), 'i', 'l'), 'rn', 'm'));
CREATE INDEX users_created ON users (created, id);
CREATE INDEX users_updated ON users (updated, id);
CREATE TABLE user_redirects (
    name_key TEXT NOT NULL PRIMARY KEY,
    user_id BIGINT NOT NULL
);
CREATE INDEX user_redirects_user ON user_redirects (user_id, name_key);
CREATE TABLE user_emails (
    user_id BIGINT NOT NULL,
    email_key TEXT NOT NULL,
    email TEXT NOT NULL,
    is_verified BIGINT NOT NULL,
    PRIMARY KEY (user_id, email_key)
);
CREATE INDEX user_emails_address ON user_emails (email_key, is_verified);
CREATE TABLE account_links (
    hash TEXT NOT NULL PRIMARY KEY,
    user_id BIGINT NOT NULL,
    purpose TEXT NOT NULL,
    email_key TEXT NOT NULL,
    expires BIGINT NOT NULL
);
CREATE INDEX account_links_user ON account_links (user_id, purpose);
CREATE INDEX account_links_expiry ON account_links (expires);
CREATE TABLE invitations (
    id BIGINT NOT NULL PRIMARY KEY,
    email TEXT NOT NULL,
    email_key TEXT NOT NULL,
    organization_id BIGINT,
    inviter_id BIGINT,
    is_mailed BIGINT NOT NULL,
    hash TEXT,
    created BIGINT NOT NULL,
    expires BIGINT NOT NULL
);
CREATE INDEX invitations_hash ON invitations (hash);
CREATE INDEX invitations_address ON invitations (email_key);
CREATE INDEX invitations_organization ON invitations (organization_id, created, id);
CREATE INDEX invitations_inviter ON invitations (inviter_id);
CREATE INDEX invitations_expiry ON invitations (expires)
