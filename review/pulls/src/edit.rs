//! Editing a pull request, changing its base, and recording its merge.

use domain::{AccountId, Action, Repository, Unit, Viewer};
use git_id::ObjectId;
use git_store::View;
use platform_db::{Batch, Guard, sql};
use platform_jobs::Job;
use tracker_core::{Change, IssueEdit, Kind, State, authorize_participant, has_draft_prefix};

use crate::create::{check_comparable, find_branch, no_branch};
use crate::error::Result;
use crate::lfs::CopyLfs;
use crate::limits::SYNC_ATTEMPTS;
use crate::refs::{analyze_only, tip};
use crate::sync::Depth;
use crate::{Pull, PullError, Pulls};

/// Changes of a pull request. `None` keeps a value.
#[derive(Clone, Debug, Default)]
pub struct PullEdit {
    /// The title, the description, the state, labels and so on.
    pub issue: IssueEdit,
    /// The base branch.
    pub base: Option<String>,
    /// Makes it a draft, or ready for review. The latter removes a `WIP:` prefix from the title.
    pub is_draft: Option<bool>,
    /// Whether writers of the base may commit to the head branch. Only its author can change it.
    pub allow_maintainer_edit: Option<bool>,
}

/// A merge that has reached the base branch.
#[derive(Clone, Copy, Debug)]
pub struct Merged {
    /// The new tip of the base branch.
    pub commit: ObjectId,
    /// The head that was merged.
    pub head: ObjectId,
    /// The tip of the base branch before the merge.
    pub base: ObjectId,
    /// The account that merged it.
    pub actor: AccountId,
}

/// Removes the prefix `WIP:` or `[WIP]` from a title, unless that is all of it.
fn without_draft_prefix(title: &str) -> Option<String> {
    let (_, rest) = title
        .split_once([':', ']'])
        .filter(|_| has_draft_prefix(title))?;
    Some(rest.trim().to_owned()).filter(|rest| !rest.is_empty())
}

/// Returns the viewer's account if it is the pull request's author or a writer.
pub(crate) fn authorize_edit(
    viewer: &Viewer,
    repository: &Repository,
    pull: &Pull,
) -> Result<AccountId> {
    let actor = authorize_participant(viewer, repository, Kind::Pull)?;
    let is_allowed = pull.issue.permissions(viewer, repository).edit;
    is_allowed.then_some(actor).ok_or(PullError::NOT_PERMITTED)
}

/// Like [`authorize_edit`], and also allows the triage role.
pub(crate) fn authorize_triage(
    viewer: &Viewer,
    repository: &Repository,
    pull: &Pull,
) -> Result<AccountId> {
    pull.issue
        .authorize_triage(viewer, repository)
        .or_else(|_| authorize_edit(viewer, repository, pull))
}

impl Pulls {
    /// Changes a pull request.
    #[boxed::future]
    pub async fn edit(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        mut pull: Pull,
        edit: PullEdit,
    ) -> Result<Pull> {
        let is_triage = edit.issue.is_triage()
            && edit.base.is_none()
            && edit.is_draft.or(edit.allow_maintainer_edit).is_none();
        let actor = if is_triage {
            authorize_triage(viewer, repository, &pull)?
        } else {
            authorize_edit(viewer, repository, &pull)?
        };
        for _ in 0..SYNC_ATTEMPTS {
            let batch =
                Box::pin(self.prepare_edit(viewer, repository, &pull, edit.clone(), actor)).await?;
            // Only the guard.
            if batch.len() == 1 {
                return Ok(pull);
            }
            let reopened_by = (!pull.is_open()).then_some(actor);
            let result = self.db().execute(batch).await;
            pull = self.reload(&pull).await?;
            match result {
                Ok(_) => {
                    self.track_consent(&mut pull, reopened_by).await?;
                    return self
                        .synchronize(repository, pull, Depth::All, Some(actor))
                        .await;
                }
                Err(error) if error.failed_guard().is_some() => {}
                Err(error) => return Err(error.into()),
            }
        }
        Err(PullError::CHANGED)
    }

    async fn prepare_edit(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
        mut edit: PullEdit,
        actor: AccountId,
    ) -> Result<Batch> {
        let (issue, mut batch) = (&pull.issue, Batch::new());
        edit.base = edit.base.filter(|base| *base != pull.base_branch);
        edit.allow_maintainer_edit = edit
            .allow_maintainer_edit
            .filter(|it| *it != pull.allow_maintainer_edit);
        let next = self.check_edit(viewer, repository, pull, &edit).await?;
        let title = edit.issue.title.as_ref().unwrap_or(&issue.title);
        if edit.is_draft == Some(false) && self.tracker.is_draft_title(title) {
            edit.issue.title = without_draft_prefix(title).or(edit.issue.title);
        }
        self.tracker
            .prepare_edit(&mut batch, viewer, repository, issue, &edit.issue)
            .await?;
        // The tracker has followed a prefix that the title gained or lost.
        let prefix = edit
            .issue
            .title
            .as_deref()
            .map(|title| self.tracker.is_draft_title(title));
        let by_title = prefix.filter(|prefix| *prefix != self.tracker.is_draft_title(&issue.title));
        if let Some(is_draft) = edit
            .is_draft
            .filter(|it| *it != by_title.unwrap_or(issue.is_draft))
        {
            self.tracker
                .record(&mut batch, issue, actor, Change::DraftChanged { is_draft })?;
        }
        if let Some(is_allowed) = edit.allow_maintainer_edit {
            let update = "UPDATE pulls SET allow_maintainer_edit = $1 WHERE issue_id = $2";
            batch.push(sql!(update, is_allowed, issue.id));
        }
        if next.base_branch != pull.base_branch {
            self.change_base(&mut batch, &next, &pull.base_branch, actor)?;
        }
        Ok(batch)
    }

    /// Checks what the tracker does not. Returns the pull request with its new base branch.
    async fn check_edit(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
        edit: &PullEdit,
    ) -> Result<Pull> {
        let mut next = pull.clone();
        let reopens =
            edit.issue.state == Some(State::Open) && pull.issue.is_closed && pull.merge.is_none();
        let stays_open = reopens || (pull.is_open() && edit.issue.state != Some(State::Closed));
        let changes_draft = edit
            .is_draft
            .is_some_and(|is_draft| is_draft != pull.issue.is_draft);
        if !stays_open && (edit.base.is_some() || changes_draft) {
            return Err(PullError::CLOSED);
        }
        if let Some(is_allowed) = edit.allow_maintainer_edit {
            let head = self.head_repository(viewer, repository, pull).await?;
            let owns_head = head.is_some_and(|head| head.allows(viewer, Action::Write, Unit::Code));
            let is_author = viewer.account() == Some(pull.issue.author_id);
            if !(is_author && (owns_head || !is_allowed)) {
                return Err(PullError::Forbidden(
                    "only the author, with write access to the head branch, can change allow_maintainer_edit",
                ));
            }
        }
        if !reopens && edit.base.is_none() {
            return Ok(next);
        }
        let view = View::open(&self.state().git, repository).await?;
        if let Some(base) = &edit.base {
            let (branch, base) =
                find_branch(&view, base.trim()).ok_or_else(|| no_branch("base", base))?;
            let previous = pull.analysis.clone();
            check_comparable(
                &analyze_only(&view, [base, pull.head()], previous).await?,
                "base",
            )?;
            next.base_branch = branch;
        } else if tip(view.refs(), &pull.base_branch).is_none() {
            return Err(PullError::Conflict(
                "the base branch was deleted; restore it or choose another base",
            ));
        }
        if reopens && self.head_branch(viewer, repository, pull).await?.is_deleted {
            return Err(PullError::Conflict(
                "the head branch was deleted; restore it first",
            ));
        }
        self.check_unique(&next).await?;
        Ok(next)
    }

    /// Adds the statements that store the base branch of `pull`, which was `old`.
    pub(crate) fn change_base(
        &self,
        batch: &mut Batch,
        pull: &Pull,
        old: &str,
        actor: AccountId,
    ) -> Result<()> {
        let (old, new) = (old.to_owned(), pull.base_branch.clone());
        let update = "UPDATE pulls SET base_branch = $1, owners_head = '', revision = revision + 1 \
        WHERE issue_id = $2 AND base_branch = $3 \
        AND EXISTS (SELECT 1 FROM issues i WHERE i.id = $2 AND i.is_closed = 0)";
        batch.push(sql!(update, new, pull.issue.id, old).guarded(Guard::Rows(1)));
        pull.claim_branches(batch);
        if pull
            .restack
            .as_ref()
            .is_some_and(|it| it.base != pull.base_branch)
        {
            batch.push(pull.set_restack(None)?);
        }
        self.tracker
            .record(batch, &pull.issue, actor, Change::BaseChanged { old, new })?;
        Ok(())
    }

    /// Changes the base branch of an open pull request. `actor` is by default its author.
    #[boxed::future]
    pub async fn retarget(
        &self,
        repository: &Repository,
        mut pull: Pull,
        base: &str,
        actor: Option<AccountId>,
    ) -> Result<Pull> {
        if pull.base_branch == base {
            return Ok(pull);
        } else if !pull.is_from_fork() && pull.head_branch == base {
            return Err(PullError::invalid(
                "base",
                "the base cannot be the head branch",
            ));
        }
        let old = std::mem::replace(&mut pull.base_branch, base.to_owned());
        let mut batch = Batch::new();
        self.change_base(
            &mut batch,
            &pull,
            &old,
            actor.unwrap_or(pull.issue.author_id),
        )?;
        match self.db().execute(batch).await {
            Ok(_) => {
                self.synchronize(repository, self.reload(&pull).await?, Depth::All, actor)
                    .await
            }
            Err(error) if error.failed_guard().is_none() => Err(error.into()),
            Err(_) => self.check_unique(&pull).await.and(Err(PullError::CHANGED)),
        }
    }

    /// Adds to `batch` the statements that mark a pull request as merged, also a closed one. It then
    /// shows the merged head against the base before the merge.
    ///
    /// Returns the index of the guard that fails if it is merged already.
    #[boxed::future]
    pub async fn record_merge(
        &self,
        batch: &mut Batch,
        repository: &Repository,
        pull: &Pull,
        merged: Merged,
    ) -> Result<usize> {
        let (mut pull, tips) = (pull.clone(), [merged.base, merged.head]);
        if tips != [pull.analysis.base, pull.head()] {
            let view = View::open(&self.state().git, repository).await?;
            pull.analysis = analyze_only(&view, tips, pull.analysis).await?;
        }
        let commit = merged.commit.to_string();
        let update = "UPDATE pulls SET merge_commit = $1, merged_by = $2 \
            WHERE issue_id = $3 AND merge_commit IS NULL";
        let guard =
            batch.push(sql!(update, commit, merged.actor, pull.issue.id).guarded(Guard::Rows(1)));
        batch.push(pull.save()?.build());
        if pull.is_from_fork() {
            // Objects may have been uploaded after their commits were pushed.
            CopyLfs::new(pull.issue.id).enqueue(self.db(), batch)?;
        }
        let base = pull.base_branch;
        self.tracker.record(
            batch,
            &pull.issue,
            merged.actor,
            Change::Merged { commit, base },
        )?;
        Ok(guard)
    }
}
