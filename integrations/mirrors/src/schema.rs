//! The module's tables.

use platform_db::Schema;

pub(crate) const SCHEMA: Schema = Schema {
    module: "mirrors",
    migrations: &[("mirrors", TABLES), ("pushed refs", PUSHED_REFS)],
};

/// A pull mirror's interval and pruning are columns of its repository. Credentials are a row of
/// `module_secrets`. `due` is NULL while no sync is wanted. `revision` counts changes of the settings,
/// `requests` the requests for a sync, and `fence` the syncs that were started.
const TABLES: &str = "
CREATE TABLE mirrors (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    direction TEXT NOT NULL,
    name TEXT NOT NULL,
    address TEXT NOT NULL,
    has_password BIGINT NOT NULL,
    public_key TEXT NOT NULL,
    host_keys TEXT NOT NULL,
    has_lfs BIGINT NOT NULL,
    lfs_endpoint TEXT NOT NULL,
    has_wiki BIGINT NOT NULL,
    push_interval BIGINT NOT NULL,
    syncs_on_push BIGINT NOT NULL,
    webhook_token TEXT NOT NULL,
    created BIGINT NOT NULL,
    revision BIGINT NOT NULL DEFAULT 0,
    due BIGINT,
    requests BIGINT NOT NULL DEFAULT 0,
    fence BIGINT NOT NULL DEFAULT 0,
    busy_until BIGINT NOT NULL DEFAULT 0,
    attempted BIGINT,
    succeeded BIGINT,
    failures BIGINT NOT NULL DEFAULT 0,
    last_error TEXT NOT NULL DEFAULT '',
    last_warning TEXT NOT NULL DEFAULT '',
    is_lfs_complete BIGINT NOT NULL DEFAULT 0,
    CONSTRAINT mirrors_name UNIQUE (repository_id, name)
);
CREATE INDEX mirrors_due ON mirrors (due, id)
";

/// A `fingerprint` is the hash of a ref's name and value. `held_updates` is JSON, or NULL while nothing
/// waits for a confirmation.
const PUSHED_REFS: &str = "
CREATE TABLE mirror_pushed_refs (
    mirror_id BIGINT NOT NULL,
    is_wiki BIGINT NOT NULL,
    fingerprint TEXT NOT NULL,
    PRIMARY KEY (mirror_id, is_wiki, fingerprint)
);
ALTER TABLE mirrors ADD COLUMN held_updates TEXT
";
