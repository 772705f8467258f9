//! The tables of registry imports, and their removal.

use domain::accounts::OwnedData;
use domain::secrets::Secrets;
use platform_db::sql;

/// `plan`, `checkpoint` and `task` are JSON. `revision` fences the job, and `due` is set while there is
/// work. The credentials are a row of `module_secrets` while the import runs.
///
/// An item belongs to the last run that listed it. Its `fingerprint` describes what was copied, and
/// outlives that run.
pub(crate) const TABLES: &str = "
CREATE TABLE registry_imports (
    id BIGINT NOT NULL PRIMARY KEY,
    owner_id BIGINT NOT NULL,
    creator_id BIGINT NOT NULL,
    source TEXT,
    state TEXT NOT NULL,
    run_id BIGINT NOT NULL,
    revision BIGINT NOT NULL,
    failures BIGINT NOT NULL,
    due BIGINT,
    started BIGINT NOT NULL,
    finished BIGINT,
    message TEXT NOT NULL,
    plan TEXT NOT NULL,
    checkpoint TEXT NOT NULL,
    CONSTRAINT registry_imports_source UNIQUE (owner_id, source)
);
CREATE TABLE registry_import_items (
    import_id BIGINT NOT NULL,
    id TEXT NOT NULL,
    run_id BIGINT NOT NULL,
    outcome TEXT NOT NULL,
    priority BIGINT NOT NULL,
    type TEXT NOT NULL,
    name TEXT NOT NULL,
    task TEXT NOT NULL,
    reason TEXT NOT NULL DEFAULT '',
    fingerprint TEXT NOT NULL DEFAULT '',
    PRIMARY KEY (import_id, id)
);
CREATE INDEX registry_import_items_order ON registry_import_items (import_id, run_id, outcome, priority, name, id)
";

/// The kind of an import's row in `module_secrets`.
pub(super) const SECRET_KIND: &str = "registry_import";

/// An account's imports. They do not prevent its deletion.
pub(crate) const OWNED_DATA: OwnedData = OwnedData {
    name: "registry imports",
    exists: "SELECT id FROM users WHERE id = $1 AND 1 = 0",
    delete_foreign: Some(|account| {
        let ids = sql!(
            "SELECT id FROM registry_imports WHERE owner_id = $1",
            account
        );
        vec![Secrets::delete_selected(SECRET_KIND, ids)]
    }),
    delete: &[
        "DELETE FROM registry_import_items \
         WHERE import_id IN (SELECT id FROM registry_imports WHERE owner_id = $1)",
        "DELETE FROM registry_imports WHERE owner_id = $1",
    ],
};
