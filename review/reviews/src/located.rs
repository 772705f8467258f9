//! Flat lists of inline comments, each with its place in the diff.

use std::collections::HashMap;

use domain::{Action, Page, Repository, Slice, Viewer};
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::Services;
use platform_db::sql;
use review_pulls::Pull;
use tracker_core::query::{concat, distinct, fetch_in};
use tracker_core::{CommentOrder, Kind, Period, authorize};

use crate::anchor::Locator;
use crate::diff_position::DiffPositions;
use crate::error::{Result, ReviewError};
use crate::limits::REVIEWS_PER_QUERY;
use crate::threads::{SELECT_COMMENTS, SELECT_THREADS};
use crate::{CommentId, Review, ReviewComment, Reviews, Span, Thread};

const FROM: &str = "FROM review_comments c JOIN reviews r ON r.id = c.review_id WHERE";
const UPDATED: &str = "coalesce(c.edited, c.created)";

/// Selects the inline comments of a repository.
#[derive(Clone, Copy, Debug, Default)]
pub struct CommentFilter<'a> {
    /// Only those of this pull request.
    pub pull: Option<&'a Pull>,
    /// Only those of this review, which may be the viewer's pending one. Otherwise only submitted ones.
    pub review: Option<&'a Review>,
    /// The time of the last edit.
    pub updated: Period,
    /// The order.
    pub order: CommentOrder,
}

/// An inline comment with its place.
#[derive(Clone, Debug)]
pub struct LocatedComment {
    /// The comment.
    pub comment: ReviewComment,
    /// Its thread, with its position and without its comments.
    pub thread: Thread,
    /// The first comment of the thread, if this is a later one.
    pub in_reply_to: Option<CommentId>,
    /// The number of its pull request.
    pub pull_number: u64,
    /// The current diff of its pull request.
    pub span: Span,
    /// The row of its last line in the file's current diff, if that shows the line.
    pub diff_position: Option<usize>,
    /// The same in the diff on which the thread was started.
    pub original_diff_position: Option<usize>,
}

impl LocatedComment {
    fn new(pull: &Pull, thread: Thread, comment: ReviewComment, first: Option<CommentId>) -> Self {
        Self {
            in_reply_to: first.filter(|first| *first != comment.id),
            comment,
            thread,
            pull_number: pull.number(),
            span: Span::of(pull),
            diff_position: None,
            original_diff_position: None,
        }
    }
}

/// Returns the diff that ends at an earlier head, unless that was pruned.
fn earlier_span(
    services: &dyn Services,
    current: Span,
    head: ObjectId,
) -> Result<Option<Span>, ReadError> {
    if head == current.head {
        return Ok(Some(current));
    }
    match services.merge_bases(&current.base, &head) {
        Err(ReadError::Missing { .. }) => Ok(None),
        bases => Ok(bases?.first().map(|&base| Span { base, head })),
    }
}

impl Reviews {
    /// Lists inline comments.
    #[boxed::future]
    pub async fn list_comments(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        filter: CommentFilter<'_>,
        slice: Slice,
    ) -> Result<Page<LocatedComment>> {
        authorize(viewer, repository, Kind::Pull, Action::Read)?;
        let scope = match (filter.review, filter.pull) {
            (Some(review), _) => sql!("r.id = $1", review.id),
            (None, Some(pull)) => sql!("r.sequence > 0 AND r.issue_id = $1", pull.issue.id),
            (None, None) => sql!("r.sequence > 0 AND c.repository_id = $1", repository.key),
        };
        let order = ["c.created", "r.sequence", "c.ordinal", "c.id"];
        let query = concat([
            sql!(format!("SELECT c.id {FROM}")),
            scope,
            filter.updated.conditions(UPDATED),
            filter.order.clause(UPDATED, &order),
        ]);
        let Page { items: ids, total } = self.db().fetch_page::<CommentId>(query, slice).await?;
        let items = Box::pin(self.load_located(repository, filter.pull, &ids)).await?;
        Ok(Page { items, total })
    }

    /// Lists all comments of a review. Checks no permission.
    #[boxed::future]
    pub async fn comments_of_review(
        &self,
        repository: &Repository,
        pull: &Pull,
        review: &Review,
    ) -> Result<Vec<LocatedComment>> {
        let select = "SELECT id FROM review_comments WHERE review_id = $1 ORDER BY ordinal";
        let ids: Vec<CommentId> = self.db().fetch_all(sql!(select, review.id)).await?;
        Box::pin(self.load_located(repository, Some(pull), &ids)).await
    }

    /// Finds the place of a comment that [`Self::comment`] returned.
    #[boxed::future]
    pub async fn locate_comment(
        &self,
        repository: &Repository,
        pull: &Pull,
        mut thread: Thread,
        comment: ReviewComment,
    ) -> Result<LocatedComment> {
        let first = thread.comments.first().map_or(thread.id, |first| first.id);
        thread.comments.clear();
        let comment = LocatedComment::new(pull, thread, comment, Some(first));
        let mut located = self.set_places(repository, vec![comment]).await?;
        located.pop().ok_or(ReviewError::NOT_FOUND)
    }

    /// Loads comments in the given order. Without `pull`, their pull requests are taken as stored.
    async fn load_located(
        &self,
        repository: &Repository,
        pull: Option<&Pull>,
        ids: &[CommentId],
    ) -> Result<Vec<LocatedComment>> {
        let (db, chunk) = (self.db(), REVIEWS_PER_QUERY);
        let select = format!("{SELECT_COMMENTS} {FROM} c.id");
        let comments: Vec<ReviewComment> = fetch_in(db, [&select, ""], ids, chunk).await?;
        let thread_ids = distinct(comments.iter().map(|it| it.thread_id));
        let threads: Vec<Thread> = fetch_in(db, [SELECT_THREADS, ""], &thread_ids, chunk).await?;
        let select = format!(
            "SELECT t.id, coalesce((SELECT c.id {FROM} c.thread_id = t.id AND r.sequence > 0 \
             ORDER BY r.sequence, c.ordinal LIMIT 1), t.id) AS first_id FROM review_threads t WHERE t.id"
        );
        let firsts: Vec<(CommentId, CommentId)> =
            fetch_in(db, [&select, ""], &thread_ids, chunk).await?;
        let pulls = match pull {
            Some(pull) => vec![pull.clone()],
            None => {
                let issues = distinct(comments.iter().map(|it| it.issue_id));
                let issues = self.pulls.tracker.issues_by_ids(&issues).await?;
                self.pulls.of_issues(issues).await?
            }
        };
        let mut comments: HashMap<_, _> = comments.into_iter().map(|it| (it.id, it)).collect();
        let located = Vec::from_iter(ids.iter().filter_map(|id| {
            let comment = comments.remove(id)?;
            let pull = pulls.iter().find(|it| it.issue.id == comment.issue_id)?;
            let thread = threads.iter().find(|it| it.id == comment.thread_id)?;
            let first = firsts.iter().find(|it| it.0 == thread.id).map(|it| it.1);
            Some(LocatedComment::new(pull, thread.clone(), comment, first))
        }));
        self.set_places(repository, located).await
    }

    async fn set_places(
        &self,
        repository: &Repository,
        mut comments: Vec<LocatedComment>,
    ) -> Result<Vec<LocatedComment>> {
        if comments.is_empty() {
            return Ok(comments);
        }
        self.read_git(repository, move |services| {
            let (mut locator, mut diffs) = (Locator::new(services), DiffPositions::new(services));
            for it in &mut comments {
                let (side, thread) = (it.thread.side, &mut it.thread);
                thread.position = locator.locate(thread, it.span.commit(side))?;
                if let Some(lines) = &thread.position {
                    it.diff_position =
                        diffs.of_line(it.span, thread.current_path(), side, lines.end_line)?;
                }
                if let Some(span) = earlier_span(services, it.span, thread.commit)? {
                    it.original_diff_position =
                        diffs.of_line(span, &thread.path, side, thread.end_line)?;
                }
            }
            Ok(comments)
        })
        .await
    }
}
