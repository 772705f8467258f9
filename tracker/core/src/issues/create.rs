//! Opening issues and pull requests.

use domain::{AccountId, Repository, Viewer};
use git_store::View;
use platform_db::{Batch, Counter, Guard, Statement, sql};

use super::edit::Editor;
use crate::access::may_triage;
use crate::access::{authorize_participant, is_writer};
use crate::error::Result;
use crate::limits::{ATTEMPTS, BODY_CHARS, MIRRORED_NUMBER, TITLE_CHARS};
use crate::posts::insert_post;
use crate::query::concat;
use crate::record::count_open;
use crate::search::reindex;
use crate::{
    Change, CloseReason, Issue, IssueId, Kind, LabelKey, NewIssue, Post, SetEdit, Tracker,
    TrackerError, input,
};

/// A pull request's row that was added to a batch.
#[derive(Clone, Debug)]
pub struct PreparedPull {
    /// The row, with its id and number.
    pub issue: Issue,
    /// The statement whose guard fails if another issue took the number. Start again then.
    pub number_guard: usize,
}

pub(crate) fn numbers(repository: &Repository) -> Counter {
    Counter {
        name: "issue",
        scope: repository.key.0,
    }
}

/// Returns a query for the other open pull requests that have the same key as this one.
pub(super) fn select_duplicates(issue: &Issue) -> Statement {
    let select = "SELECT o.id FROM issues i JOIN issues o ON o.repository_id = i.repository_id \
         AND o.pull_key = i.pull_key WHERE i.id = $1 AND o.id <> i.id AND o.is_closed + 0 = 0";
    sql!(select, issue.id)
}

/// Returns the statement that sets a pull request's key without checking for duplicates, as when a
/// branch is renamed.
pub fn update_pull_key(issue: IssueId, key: Option<&str>) -> Statement {
    sql!("UPDATE issues SET pull_key = $2 WHERE id = $1", issue, key)
}

/// Sets the key that identifies a pull request's branches. Returns the statement whose guard fails if
/// it is open and another open one has the same key. Reopening checks the same.
pub fn set_pull_key(batch: &mut Batch, issue: &Issue, key: Option<&str>) -> usize {
    batch.push(update_pull_key(issue.id, key));
    let duplicates = concat([select_duplicates(issue), sql!("AND i.is_closed = 0")]);
    batch.push(duplicates.guarded(Guard::Rows(0)))
}

impl Tracker {
    /// Opens an issue.
    #[boxed::future]
    pub async fn create_issue(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        new: NewIssue,
    ) -> Result<Issue> {
        let (issue, floor) = self.begin(viewer, repository, Kind::Issue, &new).await?;
        let new = new.for_author(may_triage(viewer, repository, Kind::Issue));
        for _ in 0..ATTEMPTS {
            let mut batch = Batch::from(numbers(repository).increment_above(floor));
            Box::pin(self.insert(&mut batch, viewer, repository, &issue, &new)).await?;
            match self.db.execute(batch).await {
                Ok(_) => return self.reload(issue.id).await,
                // Another request may have created one of its labels.
                Err(error) if error.failed_guard().is_some() => {}
                Err(error) => return Err(error.into()),
            }
        }
        Err(TrackerError::Changed)
    }

    /// Adds the opening of a pull request to a batch. Its number is above `floor`.
    #[boxed::future]
    pub async fn prepare_pull(
        &self,
        batch: &mut Batch,
        viewer: &Viewer,
        repository: &Repository,
        new: NewIssue,
        is_draft: bool,
        floor: u64,
    ) -> Result<PreparedPull> {
        let (mut issue, mirrored) = self.begin(viewer, repository, Kind::Pull, &new).await?;
        let new = new.for_author(may_triage(viewer, repository, Kind::Pull));
        let current = numbers(repository).current();
        let last = concat([
            sql!("SELECT coalesce("),
            current.clone(),
            sql!(", 0) AS last_number"),
        ]);
        let floor = floor.max(mirrored).max(self.db.fetch_one(last).await?);
        issue.number = floor + 1;
        issue.is_draft = is_draft || self.is_draft_title(&issue.title);
        batch.push(numbers(repository).increment_above(floor));
        let is_expected = concat([sql!("SELECT 1 AS one WHERE $1 =", issue.number), current]);
        let number_guard = batch.push(is_expected.guarded(Guard::Rows(1)));
        Box::pin(self.insert(batch, viewer, repository, &issue, &new)).await?;
        (issue.milestone_id, issue.due) = (new.milestone, new.due);
        Ok(PreparedPull {
            issue,
            number_guard,
        })
    }

    /// Checks permission and the texts. Returns the row without a number, and the highest number among
    /// the refs `refs/pull/N/…`, which a mirror push may have brought.
    async fn begin(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        kind: Kind,
        new: &NewIssue,
    ) -> Result<(Issue, u64)> {
        let author = authorize_participant(viewer, repository, kind)?;
        self.require_unblocked(viewer, repository, kind, author)
            .await?;
        let issue = self.new_row(repository, kind, author, new)?;
        Ok((issue, self.highest_mirrored_number(repository).await?))
    }

    pub(super) async fn highest_mirrored_number(&self, repository: &Repository) -> Result<u64> {
        let view = Box::pin(View::open(&self.state.git, repository)).await?;
        let numbers = view.refs().beginning_with("refs/pull/").iter();
        let numbers =
            numbers.filter_map(|it| it.name.as_str().split('/').nth(2)?.parse::<u64>().ok());
        Ok(numbers
            .filter(|number| *number <= MIRRORED_NUMBER)
            .max()
            .unwrap_or(0))
    }

    fn new_row(
        &self,
        repository: &Repository,
        kind: Kind,
        author_id: AccountId,
        new: &NewIssue,
    ) -> Result<Issue> {
        input::text("body", &new.body, BODY_CHARS)?;
        let now = self.db.now();
        Ok(Issue {
            id: IssueId(self.db.new_id()),
            repository_id: repository.key,
            number: 0,
            is_pull: kind == Kind::Pull,
            title: input::required("title", &new.title, TITLE_CHARS)?.to_owned(),
            body: new.body.clone(),
            author_id,
            is_closed: false,
            close_reason: None,
            closed: None,
            is_draft: false,
            merged: None,
            milestone_id: None,
            due: None,
            git_ref: input::line("ref", &new.git_ref, TITLE_CHARS)?.to_owned(),
            lock_reason: None,
            pin_order: 0,
            comment_count: 0,
            votes: 0,
            content_version: 0,
            created: now,
            updated: now,
            version: 0,
        })
    }

    /// Adds a new issue to a batch that has taken its number.
    async fn insert(
        &self,
        batch: &mut Batch,
        viewer: &Viewer,
        repository: &Repository,
        issue: &Issue,
        new: &NewIssue,
    ) -> Result<()> {
        let (actor, post) = (issue.author_id, Post::body(issue));
        batch.push(insert_row(repository, issue).guarded(Guard::Rows(1)));
        batch.push(insert_post(post));
        batch.extend(count_open(issue, 1, false));
        reindex(&self.db, batch, issue.id);
        self.claim_uploads(batch, actor, post, &new.uploads).await?;
        let mentioned = self
            .link_post(
                batch,
                viewer,
                repository,
                post,
                [&issue.title, &issue.body],
                "",
            )
            .await?;
        self.record_with_mentions(batch, issue, actor, Change::Opened, mentioned)?;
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
        let mut labels = Vec::from_iter(new.labels.iter().copied().map(LabelKey::Id));
        labels.extend_from_slice(&new.label_keys);
        if !labels.is_empty() || !new.template_labels.is_empty() {
            editor
                .labels_by_key(
                    &SetEdit::Add(labels),
                    new.missing_labels,
                    &new.template_labels,
                )
                .await?;
        }
        let assignees = editor.assignee_ids(viewer, new).await?;
        if !assignees.is_empty() || !new.template_assignees.is_empty() {
            editor
                .assignees(&SetEdit::Add(assignees), &new.template_assignees)
                .await?;
        }
        editor.milestone(new.milestone).await?;
        editor.due(new.due)?;
        if new.is_closed {
            editor.record(Change::Closed {
                reason: CloseReason::Completed,
                source: None,
            })?;
        }
        Ok(())
    }
}

/// Returns a statement that inserts the row, unless the repository was deleted.
fn insert_row(repository: &Repository, issue: &Issue) -> Statement {
    concat([
        sql!(
            "INSERT INTO issues (id, is_pull, is_draft, author_id, created, updated, title, git_ref, \
             repository_id, number) SELECT $1, $2, $3, $4, $5, $5, $6, $7, r.id,",
            issue.id,
            issue.is_pull,
            issue.is_draft,
            issue.author_id,
            issue.created,
            issue.title,
            issue.git_ref,
        ),
        numbers(repository).current(),
        sql!(
            "FROM repositories r WHERE r.id = $1 AND r.state = 'active'",
            repository.key
        ),
    ])
}
