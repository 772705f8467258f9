use std::collections::BTreeMap;
use std::sync::{Arc, RwLock};

use platform_db::{Db, DbError, time};
use storage_node_api::metadata::{Guard, Statement};
use storage_node_api::{DedupDomain, Storage};

use crate::Commits;
use crate::RepositoryKey;
use crate::lfs::copy_to_fork;
use crate::repositories::PurgeStep;
use crate::repositories::redirect::forget_name;
use crate::repositories::repository::Row;

/// The repositories. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Repositories {
    pub(crate) db: Db,
    pub(crate) commits: Commits,
    pub(crate) storage: Arc<dyn Storage>,
    /// Where new repositories are kept, by the owner's name in lower case; the others in the first.
    pub(crate) domains: Arc<BTreeMap<String, DedupDomain>>,
    pub(super) purge_steps: Arc<RwLock<Vec<Arc<dyn PurgeStep>>>>,
}

impl Repositories {
    pub(crate) fn new(db: Db, commits: Commits, storage: Arc<dyn Storage>) -> Self {
        Self {
            db,
            commits,
            storage,
            domains: Arc::default(),
            purge_steps: Arc::default(),
        }
    }

    /// Makes a row visible whose group has the record, with its origin's large files if it is a
    /// fork; no effect if it is. Says whether it is visible now: a public fork whose origin has become
    /// private is deleted instead, since it may have what nobody was to see.
    pub(crate) async fn activate(&self, key: RepositoryKey) -> Result<bool, DbError> {
        let hidden = "UPDATE repositories SET state = 'deleting' \
                      WHERE id = $1 AND state = 'creating' AND is_private = 0 AND EXISTS \
                      (SELECT 1 FROM repositories o WHERE o.id = repositories.fork_of AND o.is_private = 1)";
        let sql = "UPDATE repositories SET state = 'active', updated = $1 \
                   WHERE id = $2 AND state = 'creating'";
        let now = time(self.db.now());
        let is_active = "SELECT id FROM repositories WHERE id = $1 AND state = 'active'";
        let results = self
            .db
            .execute_raw(vec![
                Statement::new(hidden, [key.into()]),
                copy_to_fork(key, "creating"),
                Statement::new(sql, [now, key.into()]),
                Statement::new(is_active, [key.into()]),
            ])
            .await?;
        Ok(results.last().is_some_and(|found| !found.rows.is_empty()))
    }

    /// Forgets a row whose group has no record and can get none.
    pub(crate) async fn undo_create(&self, key: RepositoryKey) -> Result<(), DbError> {
        let sql = "DELETE FROM repositories WHERE id = $1 AND state = 'creating'";
        self.db
            .execute_raw(vec![Statement::new(sql, [key.into()])])
            .await?;
        Ok(())
    }
}

/// The statements that write a row in state `creating`, if the name is free
/// for its owner.
pub(crate) fn insert(row: &Row) -> Vec<Statement> {
    let repository = &row.repository;
    let name_key = repository.name.to_ascii_lowercase();
    vec![
        Statement::new(
            "SELECT id FROM repositories WHERE owner_id = $1 AND name_key = $2",
            [repository.owner.id.into(), name_key.clone().into()],
        )
        .guarded(Guard::Rows(0)),
        Statement::new(
            "INSERT INTO repositories (id, owner_id, name, name_key, storage, object_format, \
             initial_head, is_private, description, state, fork_of, created, updated) \
             VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, 'creating', $10, $11, $12)",
            [
                repository.key.into(),
                repository.owner.id.into(),
                repository.name.clone().into(),
                name_key.into(),
                repository.storage.to_string().into(),
                repository.hash.name().into(),
                row.initial_head.as_str().into(),
                repository.is_private.into(),
                repository.description.clone().into(),
                repository.fork_of.into(),
                time(repository.created),
                time(repository.updated),
            ],
        ),
        forget_name(repository.owner.id, &repository.name),
    ]
}

/// The index of the statement of [`insert`] that fails if the name is taken.
pub(crate) const NAME_IS_FREE: usize = 0;
