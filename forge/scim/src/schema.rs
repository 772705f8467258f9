//! The module's tables.

use domain::accounts::OwnedData;
use platform_db::Schema;

pub(crate) const SCHEMA: Schema = Schema {
    module: "scim",
    migrations: &[("tokens, users and groups", TABLES), ("logins", LOGINS)],
};

/// `scim_resources` has users and groups; `updated` is also their version. `scim_emails` indexes the
/// addresses in their documents.
///
/// A row of `scim_accounts` outlives its user, so that the same person gets the account back.
/// `revision` rises whenever the account's rights may change, and `is_pending` is set until they have.
const TABLES: &str = "
CREATE TABLE scim_tokens (
    id BIGINT NOT NULL PRIMARY KEY,
    provider TEXT NOT NULL,
    hash TEXT NOT NULL,
    last_eight TEXT NOT NULL,
    creator_id BIGINT NOT NULL,
    created BIGINT NOT NULL,
    expires BIGINT,
    last_used BIGINT,
    CONSTRAINT scim_tokens_hash UNIQUE (hash)
);
CREATE TABLE scim_resources (
    id BIGINT NOT NULL PRIMARY KEY,
    provider TEXT NOT NULL,
    kind TEXT NOT NULL,
    name TEXT NOT NULL,
    name_key TEXT NOT NULL,
    external_id TEXT,
    document TEXT NOT NULL,
    created BIGINT NOT NULL,
    updated BIGINT NOT NULL,
    CONSTRAINT scim_resources_name UNIQUE (provider, kind, name_key)
);
CREATE INDEX scim_resources_external ON scim_resources (external_id);
CREATE INDEX scim_resources_order ON scim_resources (provider, kind, created, id);
CREATE TABLE scim_emails (
    resource_id BIGINT NOT NULL,
    email_key TEXT NOT NULL,
    PRIMARY KEY (resource_id, email_key)
);
CREATE INDEX scim_emails_key ON scim_emails (email_key);
CREATE TABLE scim_members (
    group_id BIGINT NOT NULL,
    resource_id BIGINT NOT NULL,
    PRIMARY KEY (group_id, resource_id)
);
CREATE INDEX scim_members_resource ON scim_members (resource_id, group_id);
CREATE TABLE scim_accounts (
    account_id BIGINT NOT NULL,
    provider TEXT NOT NULL,
    resource_id BIGINT,
    person_key TEXT NOT NULL,
    is_active BIGINT NOT NULL,
    has_disabled BIGINT NOT NULL,
    has_groups BIGINT NOT NULL,
    revision BIGINT NOT NULL,
    is_pending BIGINT NOT NULL,
    PRIMARY KEY (account_id, provider)
);
CREATE INDEX scim_accounts_resource ON scim_accounts (resource_id);
CREATE INDEX scim_accounts_person ON scim_accounts (provider, person_key);
CREATE INDEX scim_accounts_pending ON scim_accounts (is_pending)
";

/// `person_key` and `login` describe the user as they were when last active. The login may be missing.
const LOGINS: &str = "ALTER TABLE scim_accounts ADD COLUMN login TEXT";

pub(crate) const DELETE_TOKENS: &str = "DELETE FROM scim_tokens WHERE creator_id = $1";

/// Provisioning never prevents the deletion of an account.
pub(crate) const OWNED_DATA: OwnedData = OwnedData {
    name: "provisioned users",
    exists: "SELECT account_id FROM scim_accounts WHERE account_id = $1 AND 1 = 0",
    delete_foreign: None,
    delete: &[
        "DELETE FROM scim_members \
         WHERE resource_id IN (SELECT resource_id FROM scim_accounts WHERE account_id = $1)",
        "DELETE FROM scim_emails \
         WHERE resource_id IN (SELECT resource_id FROM scim_accounts WHERE account_id = $1)",
        "DELETE FROM scim_resources \
         WHERE id IN (SELECT resource_id FROM scim_accounts WHERE account_id = $1)",
        "DELETE FROM scim_accounts WHERE account_id = $1",
        DELETE_TOKENS,
    ],
};
