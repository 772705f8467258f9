//! Editing an issue.

use domain::permissions::Reason;
use domain::{AccountId, Repository, Viewer};
use platform_db::{Batch, Guard, ToValue, sql};

use super::create::select_duplicates;
use crate::access::is_writer;
use crate::access::may_triage;
use crate::error::Result;
use crate::limits::{ATTEMPTS, BODY_CHARS, NAME_CHARS, TITLE_CHARS};
use crate::query::exists;
use crate::search::reindex;
use crate::{Change, CloseReason, Issue, IssueEdit, Post, State, Tracker, TrackerError, input};

/// Returns whether a title marks a pull request as a draft, as in Gitea.
pub fn has_draft_prefix(title: &str) -> bool {
    let starts_with = |prefix: &str| {
        title
            .get(..prefix.len())
            .is_some_and(|it| it.eq_ignore_ascii_case(prefix))
    };
    starts_with("WIP:") || starts_with("[WIP]")
}

impl IssueEdit {
    /// Returns whether it changes only what the triage role may.
    pub fn is_triage(&self) -> bool {
        [&self.title, &self.body, &self.git_ref]
            .iter()
            .all(|it| it.is_none())
            && self.detach.is_empty()
            && self.uploads.is_empty()
            && self.lock.is_none()
    }
}

impl Tracker {
    /// Applies all parts of an edit, or none. A part that changes nothing needs no write access.
    #[boxed::future]
    pub async fn edit_issue(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        issue: &Issue,
        edit: IssueEdit,
    ) -> Result<Issue> {
        for _ in 0..ATTEMPTS {
            let (issue, mut batch) = (self.reload(issue.id).await?, Batch::new());
            self.prepare_edit(&mut batch, viewer, repository, &issue, &edit)
                .await?;
            // Only the guard.
            if batch.len() == 1 {
                return Ok(issue);
            }
            match self.db.execute(batch).await {
                Ok(_) => return self.reload(issue.id).await,
                Err(error) if error.failed_guard().is_some() => {}
                Err(error) => return Err(error.into()),
            }
        }
        Err(TrackerError::Changed)
    }

    /// Adds an edit to a batch. Returns the statement whose guard fails if the issue has changed since
    /// it was read.
    #[boxed::future]
    pub async fn prepare_edit(
        &self,
        batch: &mut Batch,
        viewer: &Viewer,
        repository: &Repository,
        issue: &Issue,
        edit: &IssueEdit,
    ) -> Result<usize> {
        let actor = match edit.is_triage() {
            true => issue.authorize_triage(viewer, repository)?,
            false => Post::body(issue).authorize_edit(viewer, repository)?,
        };
        self.require_unblocked(viewer, repository, issue.kind(), actor)
            .await?;
        if edit
            .content_version
            .is_some_and(|version| version != issue.content_version)
        {
            return Err(TrackerError::Changed);
        }
        let update = "UPDATE issues SET version = version + 1 WHERE id = $1 AND version = $2";
        let guard = batch.push(sql!(update, issue.id, issue.version).guarded(Guard::Rows(1)));
        let is_writer = is_writer(viewer, repository, issue.kind());
        let mut editor = Editor {
            tracker: self,
            repository,
            issue,
            actor,
            is_writer,
            may_triage: may_triage(viewer, repository, issue.kind()),
            batch,
        };
        Box::pin(editor.apply(viewer, edit)).await?;
        Ok(guard)
    }
}

/// Adds the parts of an edit to a batch.
pub(super) struct Editor<'a> {
    pub(super) tracker: &'a Tracker,
    pub(super) repository: &'a Repository,
    /// The issue before the edit.
    pub(super) issue: &'a Issue,
    pub(super) actor: AccountId,
    pub(super) is_writer: bool,
    pub(super) batch: &'a mut Batch,
    pub(super) may_triage: bool,
}

impl Editor<'_> {
    pub(super) fn record(&mut self, change: Change) -> Result<()> {
        self.tracker
            .record(self.batch, self.issue, self.actor, change)?;
        Ok(())
    }

    pub(super) fn set(&mut self, column: &str, value: impl ToValue) {
        let update = format!("UPDATE issues SET {column} = $2 WHERE id = $1");
        self.batch.push(sql!(update, self.issue.id, value));
    }

    pub(super) fn require_triage(&self) -> Result<()> {
        self.may_triage
            .then_some(())
            .ok_or(TrackerError::Forbidden(Reason::NotPermitted))
    }

    pub(super) fn require_writer(&self) -> Result<()> {
        self.is_writer
            .then_some(())
            .ok_or(TrackerError::Forbidden(Reason::NotPermitted))
    }

    async fn apply(&mut self, viewer: &Viewer, edit: &IssueEdit) -> Result<()> {
        if let Some(lock) = &edit.lock {
            self.lock(lock.as_deref())?;
        }
        if let Some(keys) = &edit.label_keys {
            self.labels_by_key(keys, edit.missing_labels, &[]).await?;
        } else if let Some(labels) = &edit.labels {
            self.labels(labels, &[], Vec::new()).await?;
        }
        if let Some(assignees) = &edit.assignees {
            self.assignees(assignees, &[]).await?;
        }
        if let Some(milestone) = edit.milestone {
            self.milestone(milestone).await?;
        }
        if let Some(due) = edit.due {
            self.due(due)?;
        }
        if let Some(git_ref) = &edit.git_ref {
            self.git_ref(git_ref)?;
        }
        self.texts(viewer, edit).await?;
        let post = Post::body(self.issue);
        self.tracker
            .change_attachments(self.batch, self.actor, post, &edit.uploads, &edit.detach)
            .await?;
        match edit.state.filter(|state| *state != self.issue.state()) {
            Some(State::Closed) => {
                self.close(viewer, edit.close_reason.unwrap_or_default())
                    .await
            }
            Some(State::Open) => self.reopen().await,
            None => {
                let reason = edit
                    .close_reason
                    .filter(|_| self.issue.is_closed && !self.issue.is_pull);
                if reason.is_some() && reason != self.issue.close_reason {
                    self.set("close_reason", reason);
                    self.set("updated", self.tracker.db.now());
                }
                Ok(())
            }
        }
    }

    async fn texts(&mut self, viewer: &Viewer, edit: &IssueEdit) -> Result<()> {
        let (tracker, issue, post) = (self.tracker, self.issue, Post::body(self.issue));
        let title = input::required(
            "title",
            edit.title.as_ref().unwrap_or(&issue.title),
            TITLE_CHARS,
        )?;
        let body = edit.body.as_ref().unwrap_or(&issue.body);
        input::text("body", body, BODY_CHARS)?;
        let (is_retitled, is_rewritten) = (
            title != issue.title,
            !input::is_same_text(body, &issue.body),
        );
        if !is_retitled && !is_rewritten {
            return Ok(());
        }
        let old = format!("{}\n\n{}", issue.title, issue.body);
        let mut mentioned = tracker
            .link_post(
                self.batch,
                viewer,
                self.repository,
                post,
                [title, body],
                &old,
            )
            .await?;
        reindex(&tracker.db, self.batch, issue.id);
        if is_rewritten {
            tracker.rewrite_post(self.batch, post, self.actor, body);
            let change = Change::BodyEdited {
                old: issue.body.clone(),
            };
            tracker.record_with_mentions(
                self.batch,
                issue,
                self.actor,
                change,
                std::mem::take(&mut mentioned),
            )?;
        }
        if is_retitled {
            self.set("title", title);
            let change = Change::TitleChanged {
                old: issue.title.clone(),
                new: title.to_owned(),
            };
            tracker.record_with_mentions(self.batch, issue, self.actor, change, mentioned)?;
        }
        let is_draft = tracker.is_draft_title(title);
        let is_toggled =
            is_draft != tracker.is_draft_title(&issue.title) && is_draft != issue.is_draft;
        if is_toggled && issue.is_pull && issue.merged.is_none() {
            self.record(Change::DraftChanged { is_draft })?;
        }
        Ok(())
    }

    fn git_ref(&mut self, name: &str) -> Result<()> {
        let (old, new) = (
            self.issue.git_ref.clone(),
            input::line("ref", name, TITLE_CHARS)?.to_owned(),
        );
        if old == new {
            return Ok(());
        }
        self.set("git_ref", &new);
        self.record(Change::RefChanged { old, new })
    }

    fn lock(&mut self, reason: Option<&str>) -> Result<()> {
        self.require_writer()?;
        let reason = reason
            .map(|it| input::line("lock_reason", it, NAME_CHARS))
            .transpose()?;
        if reason == self.issue.lock_reason.as_deref() {
            return Ok(());
        }
        self.set("lock_reason", reason);
        self.record(reason.map_or(Change::Unlocked, |it| Change::Locked {
            reason: it.to_owned(),
        }))
    }

    async fn close(&mut self, viewer: &Viewer, reason: CloseReason) -> Result<()> {
        if !self.issue.is_pull && self.tracker.open_blockers(viewer, self.issue).await? > 0 {
            return Err(TrackerError::HasOpenBlockers);
        }
        self.record(Change::Closed {
            reason,
            source: None,
        })
    }

    async fn reopen(&mut self) -> Result<()> {
        if self.issue.merged.is_some() {
            return Err(TrackerError::Merged);
        }
        if self.issue.is_pull {
            let duplicates = select_duplicates(self.issue);
            if exists(&self.tracker.db, duplicates.clone()).await? {
                return Err(TrackerError::DuplicatePull);
            }
            self.batch.push(duplicates.guarded(Guard::Rows(0)));
        }
        self.record(Change::Reopened)
    }
}
