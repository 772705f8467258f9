//! The module's tables, and their removal.

use async_trait::async_trait;
use domain::Repository;
use domain::accounts::OwnedData;
use domain::repositories::PurgeStep;
use domain::secrets::Secrets;
use platform_blobs::Blobs;
use platform_db::{Db, Schema, sql};
use platform_jobs::{JobError, Progress};

use crate::publisher::Publisher;

pub(crate) const SCHEMA: Schema = Schema {
    module: "import",
    migrations: &[
        ("imports and their authors", TABLES),
        ("imports of registries", crate::registries::schema::TABLES),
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
    pub(crate) blobs: Blobs,
    pub(crate) publisher: Publisher,
}

#[async_trait]
impl PurgeStep for Purge {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        // While a cluster upgrade delays the blob tables, this module has none either.
        if self.blobs.is_ready().await? {
            if self.publisher.discard(repository).await? {
                return Ok(Progress::More);
            }
            let ids = "SELECT id FROM imports WHERE repository_id = $1";
            let batch = vec![
                Secrets::delete_selected(SECRET_KIND, sql!(ids, repository.key)),
                sql!(
                    "DELETE FROM imports WHERE repository_id = $1",
                    repository.key
                ),
            ];
            self.db.execute(batch).await?;
        }
        Ok(Progress::Done)
    }
}
