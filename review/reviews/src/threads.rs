//! Reading and resolving threads, and editing and deleting their comments.

use std::collections::HashMap;

use domain::ObjectChanged;
use domain::{AccountId, Action, Repository, Viewer};
use platform_db::{Batch, Guard, SqlBuilder, Statement, sql};
use review_pulls::Pull;
use serde_json::json;
use tracker_core::Reactable;
use tracker_core::SearchedTexts;
use tracker_core::query::{concat, is_in};
use tracker_core::{Change, IssueId, Kind, authorize};

use crate::anchor::Locator;
use crate::error::{Result, ReviewError};
use crate::limits::{COMMENT_BYTES, COMMENTS};
use crate::submit::check_comment;
use crate::{CommentId, CommentSnapshot, Permissions, ReviewComment, Reviews, Span, Thread};

/// Returns `FROM` and `WHERE` for the comments `c` of some pull requests that an account may see.
pub(crate) fn visible(pulls: &[IssueId], reader: Option<AccountId>) -> Statement {
    let from = "FROM reviews r JOIN review_comments c ON c.review_id = r.id \
        WHERE (r.sequence > 0 OR r.author_id = $1) AND r.issue_id";
    is_in(sql!(from, reader), pulls)
}

/// The columns that measure the comments `c` against [`COMMENTS`] and [`COMMENT_BYTES`].
pub(crate) const USAGE: &str =
    "count(*) AS total, CAST(coalesce(sum(c.quoted_size + c.body_size), 0) AS BIGINT) AS bytes";

/// The columns of the comment `c` of the review `r`.
pub(crate) const SELECT_COMMENTS: &str = "SELECT c.id, c.thread_id, c.review_id, r.issue_id, r.author_id, \
    c.body, c.created, c.edited, c.applied_commit, CASE WHEN r.sequence = 0 THEN 1 ELSE 0 END AS is_pending";

/// A query for threads, up to a condition on their id.
pub(crate) const SELECT_THREADS: &str = "SELECT id, side, path, start_line, end_line, commit_id, hunk, quoted, \
    is_on_file, resolver_id, anchor_commit, anchor_path, anchor_line FROM review_threads WHERE id";

/// The submitted reviews and their comments, which a search for pull requests covers.
pub(crate) const SEARCHED: SearchedTexts = SearchedTexts(&[
    "SELECT issue_id, sequence, body FROM reviews WHERE sequence > 0 AND body <> '' AND issue_id",
    "SELECT r.issue_id, r.sequence, c.body FROM reviews r JOIN review_comments c ON c.review_id = r.id \
     WHERE r.sequence > 0 AND r.issue_id",
]);

/// Returns a statement that deletes the threads without comments.
pub(crate) fn delete_empty(pull: &Pull) -> Statement {
    sql!(
        "DELETE FROM review_threads WHERE issue_id = $1 AND NOT EXISTS \
         (SELECT 1 FROM review_comments c WHERE c.thread_id = review_threads.id)",
        pull.issue.id
    )
}

/// Returns a statement that updates the number of submitted comments in the pull request's row.
pub(crate) fn recount(pull: &Pull) -> Statement {
    let count = concat([sql!("SELECT count(*)"), visible(&[pull.issue.id], None)]);
    Pull::count_review_comments(pull.issue.id, count)
}

impl Reviews {
    /// Returns the threads that a viewer may see, oldest first, with their positions in `span`.
    #[boxed::future]
    pub async fn threads(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
        span: Span,
    ) -> Result<Vec<Thread>> {
        authorize(viewer, repository, Kind::Pull, Action::Read)?;
        let threads = self.load_threads(pull, viewer.account(), None).await?;
        self.locate(repository, threads, span).await
    }

    /// Returns the thread that has a comment, and that comment. The thread has no position.
    #[boxed::future]
    pub async fn comment(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
        id: CommentId,
    ) -> Result<(Thread, ReviewComment)> {
        authorize(viewer, repository, Kind::Pull, Action::Read)?;
        let thread = self
            .load_threads(pull, viewer.account(), Some(&[id]))
            .await?
            .pop();
        let comment = thread
            .iter()
            .flat_map(|it| &it.comments)
            .find(|it| it.id == id)
            .cloned();
        thread.zip(comment).ok_or(ReviewError::NOT_FOUND)
    }

    /// Returns the number of the repository's pull request that has a comment.
    #[boxed::future]
    pub async fn pull_of_comment(&self, repository: &Repository, id: CommentId) -> Result<u64> {
        let query = sql!(
            "SELECT i.number FROM review_comments c JOIN reviews r ON r.id = c.review_id \
             JOIN issues i ON i.id = r.issue_id WHERE c.id = $1 AND c.repository_id = $2",
            id,
            repository.key
        );
        self.db()
            .fetch_optional(query)
            .await?
            .ok_or(ReviewError::NOT_FOUND)
    }

    /// Loads threads without their positions: all, or those that have one of the comments `only`.
    pub(crate) async fn load_threads(
        &self,
        pull: &Pull,
        reader: Option<AccountId>,
        only: Option<&[CommentId]>,
    ) -> Result<Vec<Thread>> {
        self.load_threads_of(&[pull.issue.id], reader, only).await
    }

    /// Together, the pull requests must be within the limits of one.
    #[boxed::future]
    pub(crate) async fn load_threads_of(
        &self,
        pulls: &[IssueId],
        reader: Option<AccountId>,
        only: Option<&[CommentId]>,
    ) -> Result<Vec<Thread>> {
        let mut visible = SqlBuilder::new(visible(pulls, reader));
        if let Some(ids) = only {
            visible
                .push_in(
                    "AND c.thread_id IN (SELECT thread_id FROM review_comments WHERE id",
                    ids,
                )
                .push(sql!(")"));
        }
        let query = |before: &str, after: &str| {
            SqlBuilder::new(sql!(before))
                .push(visible.build())
                .push(sql!(after))
                .build()
        };
        let comments = self.db().fetch_all::<ReviewComment>(query(
            SELECT_COMMENTS,
            "ORDER BY CASE WHEN r.sequence = 0 THEN 1 ELSE 0 END, r.sequence, c.ordinal, c.id",
        ));
        let rows = self.db().fetch_all::<Thread>(query(
            &format!("{SELECT_THREADS} IN (SELECT c.thread_id"),
            ")",
        ));
        let (comments, rows) = futures_util::try_join!(comments, rows)?;
        let mut rows: HashMap<_, _> = rows.into_iter().map(|thread| (thread.id, thread)).collect();
        let (mut threads, mut indexes) = (Vec::new(), HashMap::new());
        for comment in comments {
            if let Some(thread) = rows.remove(&comment.thread_id) {
                indexes.insert(thread.id, threads.len());
                threads.push(thread);
            }
            if let Some(index) = indexes.get(&comment.thread_id) {
                threads[*index].comments.push(comment);
            }
        }
        Ok(threads)
    }

    /// Sets the positions that threads have in `span`.
    #[boxed::future]
    pub async fn locate(
        &self,
        repository: &Repository,
        mut threads: Vec<Thread>,
        span: Span,
    ) -> Result<Vec<Thread>> {
        if threads.is_empty() {
            return Ok(threads);
        }
        self.read_git(repository, move |services| {
            Locator::new(services).locate_all(&mut threads, span)?;
            Ok(threads)
        })
        .await
    }

    /// Resolves the thread that has a comment, or undoes that.
    #[boxed::future]
    pub async fn resolve(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
        id: CommentId,
        is_resolved: bool,
    ) -> Result<()> {
        let actor = self.participant(viewer, repository, pull).await?;
        let (thread, _) = self.comment(viewer, repository, pull, id).await?;
        if !Permissions::of(viewer, repository, pull).may_resolve(&thread) {
            return Err(ReviewError::FORBIDDEN);
        }
        let resolver = thread.resolver_id.or(Some(actor)).filter(|_| is_resolved);
        let update = sql!(
            "UPDATE review_threads SET resolver_id = $2 WHERE id = $1",
            thread.id,
            resolver
        );
        let mut batch = update.into();
        if thread.resolver_id.is_some() != is_resolved {
            let action = if is_resolved {
                "resolved"
            } else {
                "unresolved"
            };
            ObjectChanged::new(
                "pull_request_review_thread",
                action,
                json!({ "number": pull.issue.number, "comment": id }),
            )
            .of(repository)
            .add_to(self.db(), &mut batch)?;
        }
        self.commit_change(batch, pull).await
    }

    /// Replaces the text of a comment.
    #[boxed::future]
    pub async fn edit_comment(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
        id: CommentId,
        body: &str,
    ) -> Result<()> {
        let (_, comment) = self.editable(viewer, repository, pull, id).await?;
        let body = check_comment(body)?;
        if body == comment.body {
            return Ok(());
        }
        let edited = (!comment.is_pending).then_some(self.db().now());
        let update =
            "UPDATE review_comments SET body = $2, body_size = $3, edited = $4 WHERE id = $1";
        let mut batch =
            Batch::from(sql!(update, id, body, body.len(), edited).guarded(Guard::Rows(1)));
        if !comment.is_pending {
            let change = Change::ReviewCommentEdited {
                comment: id.0,
                old: comment.body,
            };
            self.publish_edit(&mut batch, viewer, pull, change)?;
            self.pulls
                .tracker
                .link_text(&mut batch, viewer, repository, &pull.issue, &[&body])
                .await?;
        }
        self.commit_within_limits(batch, pull, comment.author_id)
            .await
    }

    /// Deletes a comment. Its thread and its review go with it if nothing else is left of them.
    #[boxed::future]
    pub async fn delete_comment(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
        id: CommentId,
    ) -> Result<()> {
        let (thread, comment) = self.editable(viewer, repository, pull, id).await?;
        let batch = vec![
            Reactable::delete_reactions(pull.issue.id, sql!("$1", id)),
            sql!("DELETE FROM review_comments WHERE id = $1", id),
            delete_empty(pull),
            sql!(
                "DELETE FROM reviews WHERE id = $1 AND body = '' AND (sequence = 0 OR verdict = 'commented') \
                 AND NOT EXISTS (SELECT 1 FROM review_comments WHERE review_id = $1)",
                comment.review_id
            ),
        ];
        let mut batch = Batch::from(batch);
        if !comment.is_pending {
            let snapshot = serde_json::json!(CommentSnapshot { thread, comment }).to_string();
            self.publish_edit(
                &mut batch,
                viewer,
                pull,
                Change::ReviewCommentDeleted { snapshot },
            )?;
        }
        self.commit_change(batch, pull).await
    }

    async fn editable(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
        id: CommentId,
    ) -> Result<(Thread, ReviewComment)> {
        self.participant(viewer, repository, pull).await?;
        let (thread, comment) = self.comment(viewer, repository, pull, id).await?;
        let may_edit = Permissions::of(viewer, repository, pull).may_edit(&comment);
        may_edit
            .then_some((thread, comment))
            .ok_or(ReviewError::FORBIDDEN)
    }

    /// Commits a batch unless it leaves more comments for `reader` than the limits allow.
    pub(crate) async fn commit_within_limits(
        &self,
        mut batch: Batch,
        pull: &Pull,
        reader: AccountId,
    ) -> Result<()> {
        let check = concat([
            sql!(format!("SELECT 1 AS fits FROM (SELECT {USAGE}")),
            visible(&[pull.issue.id], Some(reader)),
            sql!(
                ") AS used WHERE total <= $1 AND bytes <= $2",
                COMMENTS,
                COMMENT_BYTES
            ),
        ]);
        let guard = batch.push(check.guarded(Guard::Rows(1)));
        match self.db().execute(batch).await {
            Err(error) if error.failed_guard() == Some(guard) => {
                let size = COMMENT_BYTES >> 20;
                let rule = format!(
                    "a pull request has at most {COMMENTS} inline comments, with {size} MiB of text"
                );
                Err(ReviewError::invalid("body", rule))
            }
            result => Ok(result.map(drop)?),
        }
    }
}
