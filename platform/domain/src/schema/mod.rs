//! The tables, as numbered migrations.
//!
//! The SQL runs unchanged on SQLite and PostgreSQL: whole numbers and times
//! (milliseconds since the Unix epoch) are `BIGINT`, booleans are 0 and 1,
//! everything else is `TEXT`, hashes and ids of the storage in hexadecimal. A
//! released migration is never edited. Each works while programs of the release
//! before still run.

use storage_node_api::metadata::Migration;

const STEPS: &[(&str, &str)] = &[
    ("accounts", ACCOUNTS),
    ("tokens", TOKENS),
    ("repositories", REPOSITORIES),
    ("removals", REMOVALS),
    ("keys", KEYS),
    ("lfs", LFS),
    ("leases", LEASES),
    ("push_certificates", PUSH_CERTIFICATES),
    ("lfs_begun", LFS_BEGUN),
    ("lfs_parts", LFS_PARTS),
    ("account_settings", ACCOUNT_SETTINGS),
    ("repository_settings", REPOSITORY_SETTINGS),
    ("audit", include_str!("audit.sql")),
    ("access", include_str!("access.sql")),
    ("social", include_str!("social.sql")),
    ("topics", include_str!("topics.sql")),
    ("account_services", include_str!("account_services.sql")),
    ("quotas", include_str!("quotas.sql")),
    ("security", include_str!("security.sql")),
    ("collaboration", include_str!("collaboration.sql")),
    ("module_secrets", include_str!("module_secrets.sql")),
    ("statuses", include_str!("statuses.sql")),
    ("mirrors", include_str!("mirrors.sql")),
    ("account_policies", include_str!("account_policies.sql")),
    ("names_and_consent", include_str!("names_and_consent.sql")),
    ("automations", include_str!("automations.sql")),
    ("signing", include_str!("signing.sql")),
    (
        "job_origin",
        "ALTER TABLE tokens ADD COLUMN job_origin TEXT",
    ),
    ("name_history", include_str!("name_history.sql")),
    ("creation", include_str!("creation.sql")),
    ("status_sources", include_str!("status_sources.sql")),
    ("client_fields", include_str!("client_fields.sql")),
    (
        "commit_email",
        "ALTER TABLE users ADD COLUMN has_email_in_commits BIGINT NOT NULL DEFAULT 0",
    ),
    ("usage_measurements", include_str!("usage_measurements.sql")),
    ("policies", include_str!("policies.sql")),
    ("roles", include_str!("roles.sql")),
    ("apps", include_str!("apps.sql")),
    ("token limits", include_str!("token_limits.sql")),
    ("team floor", include_str!("team_floor.sql")),
    ("languages", include_str!("languages.sql")),
    (
        "installations without an account",
        "DELETE FROM app_installations \
         WHERE EXISTS (SELECT 1 FROM users u WHERE u.id = app_installations.id AND u.is_deleted = 1)",
    ),
    // The audit log does not say which setting an edit changed, so an edited repository keeps its value.
    ("rebase stacks", include_str!("restack.sql")),
    ("name_bindings", include_str!("name_bindings.sql")),
    ("origins", include_str!("origins.sql")),
    ("automation pauses", include_str!("automation_pauses.sql")),
    ("custom properties", include_str!("properties.sql")),
    (
        "status contexts in any case",
        include_str!("status_case.sql"),
    ),
    ("audit queues", include_str!("audit_queues.sql")),
    ("allow lists", include_str!("allow_lists.sql")),
];

/// All migrations, in order.
pub fn migrations() -> Vec<Migration> {
    STEPS
        .iter()
        .zip(1..)
        .map(|((name, sql), number)| Migration {
            number,
            name: (*name).to_owned(),
            sql: (*sql).to_owned(),
        })
        .collect()
}

/// `name_key` and `email_key` are in lower case: names differ by more than case.
const ACCOUNTS: &str = "
CREATE TABLE users (
    id BIGINT NOT NULL PRIMARY KEY,
    name TEXT NOT NULL,
    name_key TEXT NOT NULL,
    email TEXT NOT NULL,
    email_key TEXT NOT NULL,
    full_name TEXT NOT NULL,
    password TEXT NOT NULL,
    is_admin BIGINT NOT NULL,
    is_active BIGINT NOT NULL,
    created BIGINT NOT NULL,
    updated BIGINT NOT NULL,
    CONSTRAINT users_name UNIQUE (name_key),
    CONSTRAINT users_email UNIQUE (email_key)
);
CREATE INDEX users_admin ON users (is_admin, id)
";

/// `kind` is `access` or `session`; `hash` is the SHA-256 of the secret, which
/// itself is nowhere.
const TOKENS: &str = "
CREATE TABLE tokens (
    id BIGINT NOT NULL PRIMARY KEY,
    user_id BIGINT NOT NULL REFERENCES users (id),
    kind TEXT NOT NULL,
    name TEXT NOT NULL,
    hash TEXT NOT NULL,
    last_eight TEXT NOT NULL,
    scopes TEXT NOT NULL,
    created BIGINT NOT NULL,
    expires BIGINT,
    last_used BIGINT,
    CONSTRAINT tokens_hash UNIQUE (hash),
    CONSTRAINT tokens_name UNIQUE (user_id, kind, name)
);
CREATE INDEX tokens_expiry ON tokens (kind, expires)
";

/// `storage` is the id in the repository's group. `state` is `creating`,
/// `active` or `deleting`. `initial_head` and `object_format` are what it was
/// created with: the branch that HEAD names now is known to the group alone.
const REPOSITORIES: &str = "
CREATE TABLE repositories (
    id BIGINT NOT NULL PRIMARY KEY,
    owner_id BIGINT NOT NULL REFERENCES users (id),
    name TEXT NOT NULL,
    name_key TEXT NOT NULL,
    storage TEXT NOT NULL,
    object_format TEXT NOT NULL,
    initial_head TEXT NOT NULL,
    is_private BIGINT NOT NULL,
    description TEXT NOT NULL,
    state TEXT NOT NULL,
    fork_of BIGINT,
    created BIGINT NOT NULL,
    updated BIGINT NOT NULL,
    CONSTRAINT repositories_name UNIQUE (owner_id, name_key),
    CONSTRAINT repositories_storage UNIQUE (storage)
);
CREATE INDEX repositories_state ON repositories (state, updated, id);
CREATE INDEX repositories_forks ON repositories (fork_of, id)
";

/// What was removed and can be had back until a time. `kind` says which table
/// keeps the rest (`repository`: `removed_repositories`); `state` is `removed`
/// or `purging`. A removed repository's row is nowhere else, so that no query
/// of this release or the one before can show it, and its name is free.
const REMOVALS: &str = "
CREATE TABLE removals (
    kind TEXT NOT NULL,
    thing BIGINT NOT NULL,
    state TEXT NOT NULL,
    removed BIGINT NOT NULL,
    until BIGINT NOT NULL,
    PRIMARY KEY (kind, thing)
);
CREATE INDEX removals_until ON removals (kind, state, until, thing);
CREATE TABLE removed_repositories (
    id BIGINT NOT NULL PRIMARY KEY,
    owner_id BIGINT NOT NULL REFERENCES users (id),
    name TEXT NOT NULL,
    storage TEXT NOT NULL,
    object_format TEXT NOT NULL,
    initial_head TEXT NOT NULL,
    is_private BIGINT NOT NULL,
    description TEXT NOT NULL,
    fork_of BIGINT,
    created BIGINT NOT NULL,
    updated BIGINT NOT NULL,
    CONSTRAINT removed_repositories_storage UNIQUE (storage)
);
CREATE INDEX removed_repositories_owner ON removed_repositories (owner_id, id);
CREATE INDEX removed_repositories_forks ON removed_repositories (fork_of, id)
";

/// A key with a `repository_id` is that repository's, added by the account
/// `user_id`; one without is the account's. `repository_id` is no reference: a
/// removed repository takes its keys along and brings them back. `content` is
/// the public key as one line. `host_keys` are the secrets that all frontends
/// share; `crate::secrets` encrypts them.
const KEYS: &str = "
CREATE TABLE keys (
    id BIGINT NOT NULL PRIMARY KEY,
    user_id BIGINT NOT NULL REFERENCES users (id),
    repository_id BIGINT,
    title TEXT NOT NULL,
    fingerprint TEXT NOT NULL,
    content TEXT NOT NULL,
    read_only BIGINT NOT NULL,
    created BIGINT NOT NULL,
    last_used BIGINT,
    CONSTRAINT keys_fingerprint UNIQUE (fingerprint)
);
CREATE INDEX keys_user ON keys (user_id, repository_id, created, id);
CREATE INDEX keys_repository ON keys (repository_id, created, id);
CREATE TABLE host_keys (
    kind TEXT NOT NULL PRIMARY KEY,
    private TEXT NOT NULL,
    created BIGINT NOT NULL
)
";

/// `oid` is the SHA-256 of an object's bytes. `owner` names the owner record of its blob, which a
/// fork shares with its origin. `lfs_owners` are records that no object has: `state` is `storing`
/// before it has, and `dropping` from when it will not any more.
const LFS: &str = "
CREATE TABLE lfs_objects (
    repository_id BIGINT NOT NULL,
    oid TEXT NOT NULL,
    size BIGINT NOT NULL,
    owner TEXT NOT NULL,
    created BIGINT NOT NULL,
    PRIMARY KEY (repository_id, oid)
);
CREATE INDEX lfs_objects_owner ON lfs_objects (owner, repository_id);
CREATE TABLE lfs_owners (
    owner TEXT NOT NULL PRIMARY KEY,
    oid TEXT NOT NULL,
    slot BIGINT NOT NULL,
    state TEXT NOT NULL,
    updated BIGINT NOT NULL
);
CREATE INDEX lfs_owners_state ON lfs_owners (state, updated, owner);
CREATE TABLE lfs_locks (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    path TEXT NOT NULL,
    owner_id BIGINT NOT NULL REFERENCES users (id),
    since BIGINT NOT NULL,
    CONSTRAINT lfs_locks_path UNIQUE (repository_id, path)
)
";

/// Work that one process at a time should do. Nothing safe depends on it.
const LEASES: &str = "
CREATE TABLE leases (
    name TEXT NOT NULL PRIMARY KEY,
    holder TEXT NOT NULL,
    until BIGINT NOT NULL
);
CREATE INDEX leases_until ON leases (until, name)
";

/// `request` is the write's id in the repository's group, in hexadecimal. `fingerprint` is empty for
/// signatures that are not checked. `certificate` is all of it, as text.
const PUSH_CERTIFICATES: &str = "
CREATE TABLE push_certificates (
    request TEXT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    pusher_id BIGINT NOT NULL,
    signer_id BIGINT,
    fingerprint TEXT NOT NULL,
    certificate TEXT NOT NULL,
    is_confirmed BIGINT NOT NULL,
    created BIGINT NOT NULL
);
CREATE INDEX push_certificates_repository ON push_certificates (repository_id, created, request)
";

/// Written by the release before `lfs_parts`, and only cleaned by this one: what came of the object
/// `oid` before its sending broke off.
const LFS_BEGUN: &str = "
CREATE TABLE lfs_begun (
    repository_id BIGINT NOT NULL,
    account_id BIGINT NOT NULL,
    oid TEXT NOT NULL,
    size BIGINT NOT NULL,
    part TEXT NOT NULL,
    owner TEXT NOT NULL,
    slot BIGINT NOT NULL,
    updated BIGINT NOT NULL,
    PRIMARY KEY (repository_id, account_id, oid)
);
CREATE INDEX lfs_begun_updated ON lfs_begun (updated, owner)
";

/// What came of the object `oid` from the byte `pos` on, before all of it had come: a blob named
/// `part` of `size` bytes, which the record `owner` keeps.
const LFS_PARTS: &str = "
CREATE TABLE lfs_parts (
    repository_id BIGINT NOT NULL,
    account_id BIGINT NOT NULL,
    oid TEXT NOT NULL,
    pos BIGINT NOT NULL,
    size BIGINT NOT NULL,
    part TEXT NOT NULL,
    owner TEXT NOT NULL,
    slot BIGINT NOT NULL,
    updated BIGINT NOT NULL,
    PRIMARY KEY (repository_id, account_id, oid, pos)
);
CREATE INDEX lfs_parts_updated ON lfs_parts (updated, owner)
";

/// A deleted account keeps an anonymous row, to which other tables may still refer.
const ACCOUNT_SETTINGS: &str = "
ALTER TABLE users ADD COLUMN visibility TEXT NOT NULL DEFAULT 'public';
ALTER TABLE users ADD COLUMN is_restricted BIGINT NOT NULL DEFAULT 0;
ALTER TABLE users ADD COLUMN must_change_password BIGINT NOT NULL DEFAULT 0;
ALTER TABLE users ADD COLUMN is_deleted BIGINT NOT NULL DEFAULT 0;
CREATE INDEX lfs_locks_owner ON lfs_locks (owner_id, id)
";

/// `archived` is the time of archiving, or NULL. A redirect is a former name of a repository; a
/// repository that has the name now takes precedence.
const REPOSITORY_SETTINGS: &str = "
ALTER TABLE repositories ADD COLUMN website TEXT NOT NULL DEFAULT '';
ALTER TABLE repositories ADD COLUMN archived BIGINT;
ALTER TABLE removed_repositories ADD COLUMN website TEXT NOT NULL DEFAULT '';
ALTER TABLE removed_repositories ADD COLUMN archived BIGINT;
CREATE INDEX repositories_archived ON repositories (archived, id);
CREATE TABLE repository_redirects (
    owner_id BIGINT NOT NULL,
    name_key TEXT NOT NULL,
    repository_id BIGINT NOT NULL,
    PRIMARY KEY (owner_id, name_key)
);
CREATE INDEX repository_redirects_target ON repository_redirects (repository_id, name_key)
";

#[cfg(test)]
mod tests {
    use super::migrations;

    #[test]
    fn migrations_are_portable_and_numbered_without_holes() {
        for (migration, number) in migrations().iter().zip(1..) {
            assert_eq!(migration.number, number);
            for word in [
                "INTEGER",
                "AUTOINCREMENT",
                "BLOB",
                "BYTEA",
                "BOOLEAN",
                "SERIAL",
                "now()",
            ] {
                assert!(
                    !migration.sql.contains(word),
                    "{word} in {}",
                    migration.name
                );
            }
            let tables = migration.sql.matches("CREATE TABLE").count();
            assert_eq!(migration.sql.matches("PRIMARY KEY").count(), tables);
        }
    }
}
