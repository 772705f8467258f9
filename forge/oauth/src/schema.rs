//! The module's tables, and what goes with an account.

use domain::Tokens;
use domain::accounts::OwnedData;
use platform_db::{Schema, sql};

pub(crate) const SCHEMA: Schema = Schema {
    module: "oauth",
    migrations: &[
        ("applications, grants and authorizations", TABLES),
        ("device codes", DEVICE_CODES),
        (
            "requests in GitHub's form",
            "ALTER TABLE oauth_authorizations ADD COLUMN is_github BIGINT NOT NULL DEFAULT 0",
        ),
        // Release 1.0.0 stored GitHub's scope names as whole categories. Its device flow, which `read:misc` with a
        // scope of `user` identifies, gets the least that those names mean. Elsewhere `write:repository` may stand for
        // `repo`, unless the client asked for everything.
        ("narrow GitHub's scopes", include_str!("narrow_scopes.sql")),
    ],
};

/// Built-in clients have no application, so `client_id` is no reference. Secrets are stored as
/// SHA-256. An authorization's columns from `refresh_key` on are NULL until its code is exchanged;
/// `access_id` and `previous_access_id` are rows of `tokens`.
const TABLES: &str = "
CREATE TABLE oauth_applications (
    id BIGINT NOT NULL PRIMARY KEY,
    owner_id BIGINT NOT NULL,
    client_id TEXT NOT NULL,
    name TEXT NOT NULL,
    redirect_uris TEXT NOT NULL,
    secret_hash TEXT,
    skips_consent BIGINT NOT NULL,
    created BIGINT NOT NULL,
    CONSTRAINT oauth_applications_client UNIQUE (client_id)
);
CREATE INDEX oauth_applications_owner ON oauth_applications (owner_id, created, id);
CREATE TABLE oauth_grants (
    user_id BIGINT NOT NULL,
    client_id TEXT NOT NULL,
    scope TEXT NOT NULL,
    created BIGINT NOT NULL,
    PRIMARY KEY (user_id, client_id, scope)
);
CREATE INDEX oauth_grants_client ON oauth_grants (client_id);
CREATE TABLE oauth_authorizations (
    id BIGINT NOT NULL PRIMARY KEY,
    user_id BIGINT NOT NULL,
    client_id TEXT NOT NULL,
    scope TEXT NOT NULL,
    redirect_uri TEXT,
    code_challenge TEXT,
    nonce TEXT,
    code_hash TEXT NOT NULL,
    signed_in BIGINT NOT NULL,
    expires BIGINT NOT NULL,
    refresh_key TEXT,
    refresh_hash TEXT,
    previous_refresh_hash TEXT,
    refreshed BIGINT,
    access_id BIGINT,
    previous_access_id BIGINT,
    CONSTRAINT oauth_authorizations_code UNIQUE (code_hash)
);
CREATE INDEX oauth_authorizations_user ON oauth_authorizations (user_id, client_id, expires);
CREATE INDEX oauth_authorizations_client ON oauth_authorizations (client_id);
CREATE INDEX oauth_authorizations_refresh ON oauth_authorizations (refresh_key);
CREATE INDEX oauth_authorizations_expiry ON oauth_authorizations (expires)
";

const DEVICE_CODES: &str = "
CREATE TABLE oauth_device_codes (
    id BIGINT NOT NULL PRIMARY KEY,
    client_id TEXT NOT NULL,
    scope TEXT NOT NULL,
    code_hash TEXT NOT NULL,
    user_code_hash TEXT NOT NULL,
    address TEXT NOT NULL,
    is_denied BIGINT NOT NULL,
    created BIGINT NOT NULL,
    expires BIGINT NOT NULL,
    CONSTRAINT oauth_device_codes_code UNIQUE (code_hash),
    CONSTRAINT oauth_device_codes_user_code UNIQUE (user_code_hash)
);
CREATE INDEX oauth_device_codes_expiry ON oauth_device_codes (expires)
";

/// Applications never prevent the deletion of their owner. The tokens that other users gave them end
/// with them.
pub(crate) const OWNED_DATA: OwnedData = OwnedData {
    name: "OAuth applications",
    exists: "SELECT id FROM users WHERE id = $1 AND 1 = 0",
    delete_foreign: Some(|account| {
        let ids = "SELECT z.access_id \
             FROM oauth_authorizations z JOIN oauth_applications a ON a.client_id = z.client_id \
             WHERE a.owner_id = $1 UNION ALL SELECT z.previous_access_id \
             FROM oauth_authorizations z JOIN oauth_applications a ON a.client_id = z.client_id \
             WHERE a.owner_id = $1";
        vec![Tokens::revoke_delegated(sql!(ids, account))]
    }),
    delete: &[
        "DELETE FROM oauth_authorizations \
         WHERE client_id IN (SELECT client_id FROM oauth_applications WHERE owner_id = $1)",
        "DELETE FROM oauth_grants \
         WHERE client_id IN (SELECT client_id FROM oauth_applications WHERE owner_id = $1)",
        "DELETE FROM oauth_applications WHERE owner_id = $1",
        "DELETE FROM oauth_authorizations WHERE user_id = $1",
        "DELETE FROM oauth_grants WHERE user_id = $1",
    ],
};
