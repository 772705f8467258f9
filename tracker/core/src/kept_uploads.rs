//! Uploads in wiki pages, release notes and milestones. They stay until they are deleted, like a wiki's history.

use domain::{AccountId, Action, DbError, Repository, Unit, Viewer};
use frontend_core::SavedText;
use platform_db::{Batch, ReadSet, Statement, sql};

use crate::access::{authorize_participant, either_kind};
use crate::attachments::{SELECT, delete_attachments};
use crate::error::Result;
use crate::limits::ROWS_PER_QUERY;
use crate::links::linked_uploads;
use crate::query::{concat, distinct, is_in};
use crate::{Attachment, IssueId, Tracker, TrackerError, authorize_any};

/// `unit` names the readers. `first_uuid` has no hyphens, so it stays when a restored copy of the repository gets new
/// UUIDs, which the commits of its wiki cannot follow.
pub(crate) const MIGRATION: &str = "
ALTER TABLE issue_attachments ADD COLUMN unit TEXT;
ALTER TABLE issue_attachments ADD COLUMN first_uuid TEXT;
CREATE INDEX issue_attachments_first_uuid ON issue_attachments (first_uuid)";

pub(crate) const DRAFTS_MIGRATION: &str =
    "ALTER TABLE issue_attachments ADD COLUMN is_draft BIGINT";

const LINKS_PER_QUERY: usize = 100;

/// Their issue. `NULL` stands for an upload that nothing uses yet.
pub(crate) const NO_ISSUE: IssueId = IssueId(0);

/// Checks that the viewer may write some text of the repository, and returns the account.
pub fn authorize_upload(viewer: &Viewer, repository: &Repository) -> Result<AccountId> {
    let writes = [Unit::Wiki, Unit::Releases]
        .into_iter()
        .any(|unit| repository.allows(viewer, Action::Write, unit));
    match viewer.account() {
        Some(account) if writes && repository.archived.is_none() => Ok(account),
        _ => either_kind(|kind| authorize_participant(viewer, repository, kind)),
    }
}

/// Milestones, which are stored under [`Unit::Issues`], also belong to pull requests.
fn allows(viewer: &Viewer, repository: &Repository, action: Action, unit: Unit) -> bool {
    match unit {
        Unit::Issues => authorize_any(viewer, repository, action).is_ok(),
        unit => repository.allows(viewer, action, unit),
    }
}

impl Tracker {
    /// Returns the statements that keep the uploads which a text of a unit links to: the author's unshared ones, and those
    /// of the unit. They belong in the batch that saves the text. Only the unit's writers can download the uploads of a draft.
    #[boxed::future]
    pub async fn keep_uploads(&self, text: SavedText<'_>) -> Result<Vec<Statement>, DbError> {
        let SavedText {
            author,
            repository,
            unit,
            is_draft,
            ..
        } = text;
        let is_free = sql!(
            "repository_id + 0 = $1 AND (uploader_id + 0 = $2 AND (issue_id + 0 IS NULL OR is_draft = 1) OR unit = $3)",
            repository,
            author,
            unit
        );
        let mut statements = Vec::new();
        for linked in distinct(linked_uploads(text.source)).chunks(LINKS_PER_QUERY) {
            let select = concat([
                is_in(
                    sql!("SELECT id FROM issue_attachments WHERE (uuid"),
                    linked.to_vec(),
                ),
                is_in(
                    sql!("OR first_uuid"),
                    Vec::from_iter(linked.iter().map(|it| it.replace('-', ""))),
                ),
                sql!(") AND"),
                is_free.clone(),
            ]);
            let ids: Vec<i64> = ReadSet::outside(Box::pin(self.db.fetch_all(select))).await?;
            if !ids.is_empty() {
                let update = "UPDATE issue_attachments SET issue_id = $1, post_id = $1, unit = $2, is_draft = $3, \
                    first_uuid = coalesce(first_uuid, replace(uuid, '-', '')) WHERE id";
                statements.push(concat([
                    is_in(sql!(update, NO_ISSUE, unit, is_draft), ids),
                    sql!("AND"),
                    is_free.clone(),
                ]));
            }
        }
        Ok(statements)
    }

    /// Deletes a kept upload, for a caller that has checked the right to administer the repository.
    #[boxed::future]
    pub async fn delete_kept_upload(&self, repository: &Repository, uuid: &str) -> Result<()> {
        let own = sql!(
            "(uuid = $1 OR first_uuid = $2) AND repository_id + 0 = $3 AND unit IS NOT NULL",
            uuid,
            uuid.replace('-', ""),
            repository.key
        );
        let mut batch = Batch::new();
        let deletion = delete_attachments(&mut batch, &self.state.forge.blobs, own);
        match self.db.execute(batch).await?.changed(deletion) {
            0 => Err(TrackerError::NotFound),
            _ => Ok(()),
        }
    }

    /// Finds a kept upload that the viewer may read.
    #[boxed::future]
    pub(crate) async fn kept_upload(&self, viewer: &Viewer, uuid: &str) -> Result<Attachment> {
        let select = "SELECT id, repository_id, unit, coalesce(is_draft, 0) FROM issue_attachments WHERE (uuid = $1 OR first_uuid = $2) AND unit IS NOT NULL LIMIT $3";
        let copies: Vec<(i64, _, Unit, bool)> = self
            .db
            .fetch_all(sql!(select, uuid, uuid.replace('-', ""), ROWS_PER_QUERY))
            .await?;
        for (id, repository, unit, is_draft) in copies {
            let action = if is_draft {
                Action::Write
            } else {
                Action::Read
            };
            let repository = self
                .state
                .forge
                .repositories
                .visible(viewer, &[repository])
                .await?
                .pop();
            if repository.is_some_and(|it| allows(viewer, &it, action, unit)) {
                let found = self
                    .db
                    .fetch_optional(sql!(format!("{SELECT} id = $1"), id))
                    .await?;
                return found.ok_or(TrackerError::NotFound);
            }
        }
        Err(TrackerError::NotFound)
    }
}
