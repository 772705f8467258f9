//! The module's tables, and their removal.

use async_trait::async_trait;
use domain::Repository;
use domain::accounts::OwnedData;
use domain::repositories::PurgeStep;
use domain::secrets::Secrets;
use platform_db::{Db, Schema, sql};
use platform_jobs::{JobError, Progress};

use crate::limits::DELETED_ITEMS;
use crate::publisher::Publisher;

pub(crate) const SCHEMA: Schema = Schema {
    module: "import",
    migrations: &[
        ("imports and their authors", TABLES),
        ("imports of registries", crate::registries::schema::TABLES),
        ("updates, records and omissions", UPDATES),
    ],
};

/// `plan` and `checkpoint` are JSON. `revision` fences the job that writes the checkpoint. `due` is when a
/// running import may continue, or when a failed one expires. `reassigned_to` is the last issue number
/// whose authors are up to date with the mappings, or NULL if all are. The credentials are a row of
/// `module_secrets` until the import has finished.
///
/// An author's id is that of its placeholder in `users`, and `account_id` the account that it is mapped to.
const TABLES: &str = "
CREATE TABLE imports (
    id BIGINT NOT NULL PRIMARY KEY,
    repository_id BIGINT NOT NULL,
    owner_id BIGINT NOT NULL,
    creator_id BIGINT NOT NULL,
    state TEXT NOT NULL,
    revision BIGINT NOT NULL,
    failures BIGINT NOT NULL,
    due BIGINT,
    reassigned_to BIGINT,
    created BIGINT NOT NULL,
    finished BIGINT,
    message TEXT NOT NULL,
    plan TEXT NOT NULL,
    checkpoint TEXT NOT NULL,
    CONSTRAINT imports_repository UNIQUE (repository_id)
);
CREATE INDEX imports_due ON imports (owner_id, due);
CREATE INDEX imports_creator ON imports (creator_id, created, id);
CREATE TABLE import_authors (
    id BIGINT NOT NULL PRIMARY KEY,
    owner_id BIGINT NOT NULL,
    origin TEXT NOT NULL,
    external_id TEXT NOT NULL,
    name TEXT NOT NULL,
    account_id BIGINT,
    CONSTRAINT import_authors_source UNIQUE (owner_id, origin, external_id)
);
CREATE INDEX import_authors_name ON import_authors (owner_id, name, id)
";

/// An update has the id of its import, whose row stays finished. When it
/// ends, its plan and checkpoint replace the import's.
///
/// A record has the id of something that was imported, and its `snapshot` is JSON (`run/records.rs`).
/// `import_omissions` names all that a checkpoint has only examples of.
const UPDATES: &str = "
CREATE TABLE import_updates (
    id BIGINT NOT NULL PRIMARY KEY,
    run_id BIGINT NOT NULL,
    creator_id BIGINT NOT NULL,
    state TEXT NOT NULL,
    revision BIGINT NOT NULL,
    failures BIGINT NOT NULL,
    due BIGINT NOT NULL,
    message TEXT NOT NULL,
    plan TEXT NOT NULL,
    checkpoint TEXT NOT NULL
);
CREATE INDEX import_updates_creator ON import_updates (creator_id, id);
CREATE TABLE import_records (
    import_id BIGINT NOT NULL,
    id BIGINT NOT NULL,
    kind TEXT,
    snapshot TEXT NOT NULL,
    PRIMARY KEY (import_id, id)
);
CREATE TABLE import_omissions (
    id BIGINT NOT NULL PRIMARY KEY,
    import_id BIGINT NOT NULL,
    run_id BIGINT NOT NULL,
    reason TEXT NOT NULL,
    ordinal BIGINT NOT NULL,
    name TEXT NOT NULL
);
CREATE INDEX import_omissions_order ON import_omissions (import_id, run_id, reason, ordinal, id)
";

/// The kind of an import's row in `module_secrets`.
pub(crate) const SECRET_KIND: &str = "import";

/// Authors never keep an account from being deleted. Their placeholders stay, since a transferred
/// repository may name them.
pub(crate) const OWNED_DATA: OwnedData = OwnedData {
    name: "imported authors",
    exists: "SELECT id FROM users WHERE id = $1 AND 1 = 0",
    delete_foreign: None,
    delete: &["DELETE FROM import_authors WHERE owner_id = $1"],
};

#[derive(Debug)]
pub(crate) struct Purge {
    pub(crate) db: Db,
    pub(crate) publisher: Publisher,
}

#[async_trait]
impl PurgeStep for Purge {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        if self.publisher.discard(repository).await? {
            return Ok(Progress::More);
        }
        let ids = "SELECT id FROM imports WHERE repository_id = $1";
        for table in ["import_records", "import_omissions"] {
            let own = format!("FROM {table} WHERE import_id = ({ids})");
            let delete = format!(
                "DELETE FROM {table} WHERE import_id = ({ids}) \
                 AND id IN (SELECT id {own} ORDER BY id LIMIT $2)"
            );
            let delete = sql!(delete, repository.key, DELETED_ITEMS);
            if self.db.execute(delete).await?.changed(0) == DELETED_ITEMS {
                return Ok(Progress::More);
            }
        }
        let batch = vec![
            sql!(
                format!("DELETE FROM import_updates WHERE id IN ({ids})"),
                repository.key
            ),
            Secrets::delete_selected(SECRET_KIND, sql!(ids, repository.key)),
            sql!(
                "DELETE FROM imports WHERE repository_id = $1",
                repository.key
            ),
        ];
        self.db.execute(batch).await?;
        Ok(Progress::Done)
    }
}
