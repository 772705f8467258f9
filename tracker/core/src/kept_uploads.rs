//! Uploads in wiki pages, release notes and milestones. They stay until they are deleted, like a wiki's history.

use domain::{AccountId, Action, DbError, Repository, Unit, Viewer};
use platform_db::{Batch, ReadSet, sql};

use crate::access::{authorize_participant, either_kind};
use crate::attachments::{SELECT, delete_attachments};
use crate::error::Result;
use crate::limits::{ATTACHMENTS, ROWS_PER_QUERY};
use crate::links::linked_uploads;
use crate::query::{distinct, is_in};
use crate::{Attachment, IssueId, Tracker, TrackerError, authorize_any};

/// `unit` names the readers. `first_uuid` has no hyphens, so it stays when a restored copy of the repository gets new
/// UUIDs, which the commits of its wiki cannot follow.
pub(crate) const MIGRATION: &str = "
ALTER TABLE issue_attachments ADD COLUMN unit TEXT;
ALTER TABLE issue_attachments ADD COLUMN first_uuid TEXT;
CREATE INDEX issue_attachments_first_uuid ON issue_attachments (first_uuid)";

/// Their issue. With `NULL`, a frontend of an earlier release would delete them as unused.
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
    /// Keeps the viewer's unattached uploads that a text links to, and lets the readers of a unit download them.
    #[boxed::future]
    pub async fn keep_uploads(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        unit: Unit,
        text: &str,
    ) -> Result<(), DbError> {
        let linked = distinct(linked_uploads(text));
        if linked.is_empty() || !allows(viewer, repository, Action::Write, unit) {
            return Ok(());
        }
        ReadSet::outside(Box::pin(async {
            let select = "SELECT uuid FROM issue_attachments WHERE post_id IS NULL AND uploader_id = $1 AND repository_id + 0 = $2 LIMIT $3";
            let mut own: Vec<String> = self.db.fetch_all(sql!(select, viewer.account(), repository.key, ATTACHMENTS)).await?;
            own.retain(|it| linked.contains(it));
            if !own.is_empty() {
                let update = "UPDATE issue_attachments SET issue_id = $1, post_id = $1, unit = $2, \
                    first_uuid = replace(uuid, '-', '') WHERE issue_id + 0 IS NULL AND uuid";
                self.db.execute(is_in(sql!(update, NO_ISSUE, unit), own)).await?;
            }
            Ok(())
        })).await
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
        let select = "SELECT id, repository_id, unit FROM issue_attachments WHERE (uuid = $1 OR first_uuid = $2) AND unit IS NOT NULL LIMIT $3";
        let copies: Vec<(i64, _, Unit)> = self
            .db
            .fetch_all(sql!(select, uuid, uuid.replace('-', ""), ROWS_PER_QUERY))
            .await?;
        for (id, repository, unit) in copies {
            let repository = self
                .state
                .forge
                .repositories
                .visible(viewer, &[repository])
                .await?
                .pop();
            if repository.is_some_and(|it| allows(viewer, &it, Action::Read, unit)) {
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
