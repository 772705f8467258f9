//! Removing the boards and cards of erased repositories and deleted organisations.

use async_trait::async_trait;
use domain::accounts::OwnedData;
use domain::repositories::PurgeStep;
use domain::{DbError, Forge, Repository};
use platform_db::{Db, Statement, sql};
use platform_jobs::{Job, JobError, Progress};
use serde::{Deserialize, Serialize};
use tracker_core::query::concat;
use tracker_core::{delete_some, run_round};

use crate::board::{BoardId, delete_rows};
use crate::owner::numbers;

/// An organisation's boards. They never prevent deleting it, and [`sweep`] removes their rows.
pub(crate) const OWNED_DATA: OwnedData = OwnedData {
    name: "boards",
    exists: "SELECT id FROM users WHERE id = $1 AND 1 = 0",
    delete_foreign: Some(|account| vec![numbers(account.0, true).delete()]),
    delete: &[
        "UPDATE project_boards SET is_deleted = 1 WHERE owner_id = $1 AND is_organization = 1",
    ],
};

/// Deletes one of the boards that meet a condition, and returns whether there was one.
async fn delete_one(db: &Db, condition: Statement) -> Result<bool, DbError> {
    let select = sql!("SELECT id FROM project_boards WHERE");
    let query = concat([select, condition, sql!("LIMIT 1")]);
    let Some(board) = db.fetch_optional::<BoardId>(query).await? else {
        return Ok(false);
    };
    db.execute(Vec::from(delete_rows(board))).await?;
    Ok(true)
}

/// The cron job that removes the boards of deleted organisations.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Sweep;

impl Job for Sweep {
    const NAME: &'static str = "board.sweep";
}

pub(crate) async fn sweep(db: Db, _: Sweep) -> Result<Progress, JobError> {
    let has_deleted = delete_one(&db, sql!("is_deleted = 1")).await?;
    Ok(Progress::more_if(has_deleted))
}

/// Removes a repository's boards, and its cards on the boards of organisations.
#[derive(Debug)]
pub(crate) struct Purge(pub(crate) Forge);

#[async_trait]
impl PurgeStep for Purge {
    async fn purge(&self, repository: &Repository) -> Result<Progress, JobError> {
        let (db, key) = (&self.0.db, repository.key);
        if delete_one(db, sql!("owner_id = $1 AND is_organization = 0", key)).await? {
            return Ok(Progress::More);
        }
        let cards = delete_some(
            "board_cards",
            "board_id, id",
            sql!("repository_id = $1", key),
        );
        Ok(run_round(db, vec![cards, numbers(key.0, false).delete()].into()).await?)
    }
}
