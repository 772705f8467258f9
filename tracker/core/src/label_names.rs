//! The labels that a repository can use, by name. Its own label hides its organisation's of the same name.

use domain::{Action, DbError, Page, Repository, Slice, Viewer};
use platform_db::{Statement, sql};

use crate::error::Result;
use crate::labels::SELECT;
use crate::query::{concat, is_in};
use crate::{Kind, Label, MilestoneId, Tracker, TrackerError, authorize, authorize_any, name_key};

impl Label {
    /// The SQL condition that the repository `r` can use the label `l`, for queries over several repositories.
    pub const IS_USABLE: &'static str = "l.owner_id IN (r.id, r.owner_id) \
         AND ((l.is_organization = 0 AND l.owner_id = r.id) OR (l.is_organization = 1 \
         AND l.owner_id = r.owner_id AND NOT EXISTS (SELECT 1 FROM labels o WHERE o.owner_id = r.id \
         AND o.is_organization = 0 AND o.name_key = l.name_key)))";

    /// The colour of a label that is created without one.
    pub const DEFAULT_COLOR: &'static str = "ededed";
}

/// Returns a query for the usable labels that meet a condition, by name.
fn select_usable(repository: &Repository, condition: Statement) -> Statement {
    let usable = "((owner_id = $1 AND is_organization = 0) OR (owner_id = $2 AND is_organization = 1 \
         AND NOT EXISTS (SELECT 1 FROM labels o WHERE o.owner_id = $1 AND o.is_organization = 0 \
         AND o.name_key = labels.name_key))) AND";
    concat([
        sql!(SELECT),
        sql!(usable, repository.key, repository.owner.id),
        condition,
        sql!("ORDER BY name_key || ''"),
    ])
}

impl Tracker {
    /// Lists the usable labels whose name contains `part`, in any case.
    #[boxed::future]
    pub async fn usable_labels_page(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        part: &str,
        slice: Slice,
    ) -> Result<Page<Label>> {
        authorize_any(viewer, repository, Action::Read)?;
        let contains = "($1 = '' OR replace(name_key, $1, '') <> name_key)";
        let query = select_usable(repository, sql!(contains, name_key(part)));
        Ok(self.db.fetch_page(query, slice).await?)
    }

    /// Lists the labels of the readable issues in a milestone.
    #[boxed::future]
    pub async fn labels_in_milestone(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        milestone: MilestoneId,
        slice: Slice,
    ) -> Result<Page<Label>> {
        authorize_any(viewer, repository, Action::Read)?;
        let mut kinds = vec![false, true];
        kinds.retain(|it| authorize(viewer, repository, Kind::of(*it), Action::Read).is_ok());
        let used = "id IN (SELECT x.label_id FROM issues i JOIN issue_labels x ON x.issue_id = i.id \
             WHERE i.milestone_id = $1 AND i.is_pull";
        let used = concat([is_in(sql!(used, milestone), kinds), sql!(")")]);
        Ok(self
            .db
            .fetch_page(select_usable(repository, used), slice)
            .await?)
    }

    pub(crate) async fn labels_named(
        &self,
        repository: &Repository,
        names: &[String],
    ) -> Result<Vec<Label>, DbError> {
        let named = is_in(sql!("name_key || ''"), names.iter().map(|it| name_key(it)));
        self.db.fetch_all(select_usable(repository, named)).await
    }

    /// Finds a usable label by its name, in any case.
    #[boxed::future]
    pub async fn label_by_name(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        name: &str,
    ) -> Result<Label> {
        authorize_any(viewer, repository, Action::Read)?;
        let mut found = self.labels_named(repository, &[name.to_owned()]).await?;
        found.pop().ok_or(TrackerError::NotFound)
    }
}
