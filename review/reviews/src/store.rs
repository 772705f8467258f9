//! The statements that store a review with its comments.

use domain::{AccountId, DbError};
use platform_db::{Batch, Guard, SqlBuilder, Statement, ToValue, sql};
use review_pulls::Pull;
use tracker_core::{Change, Verdict};

use crate::threads::recount;
use crate::{CommentId, ReviewId, Reviews, Thread};

/// A checked comment that is not stored yet.
pub(crate) struct Prepared {
    pub(crate) id: CommentId,
    pub(crate) thread_id: CommentId,
    /// The thread that it starts.
    pub(crate) thread: Option<Thread>,
    pub(crate) body: String,
}

impl Prepared {
    pub(crate) fn quoted_size(&self) -> usize {
        let size =
            |it: &Thread| it.hunk.len() + it.quoted.len() + it.path.len() + it.anchor_path.len();
        self.thread.as_ref().map_or(0, size)
    }
}

/// Returns a statement that inserts the row which an update then fills. The sequence -1 keeps it
/// apart from the author's pending review until then.
pub(crate) fn insert_review(pull: &Pull, id: ReviewId, author: AccountId) -> Statement {
    sql!(
        "INSERT INTO reviews (id, repository_id, issue_id, author_id, sequence, is_latest, is_official, \
         is_dismissed, commit_id, carried_head, carried_base, submitted, updated, body) \
         VALUES ($1, $2, $3, $4, -1, 0, 0, 0, '', '', '', 0, 0, '')",
        id,
        pull.issue.repository_id,
        pull.issue.id,
        author
    )
}

fn insert_threads(pull: &Pull, threads: &[&Thread]) -> Statement {
    let rows = threads.iter().map(|it| {
        let row: [&dyn ToValue; 14] = [
            &it.id,
            &pull.issue.repository_id,
            &pull.issue.id,
            &it.side,
            &it.path,
            &it.start_line,
            &it.end_line,
            &it.commit.to_string(),
            &it.anchor_commit.to_string(),
            &it.anchor_path,
            &it.anchor_line,
            &it.hunk,
            &it.quoted,
            &it.is_on_file,
        ];
        row.map(ToValue::to_value)
    });
    let mut insert = SqlBuilder::new(sql!(
        "INSERT INTO review_threads (id, repository_id, issue_id, side, path, start_line, end_line, \
         commit_id, anchor_commit, anchor_path, anchor_line, hunk, quoted, is_on_file)"
    ));
    insert.push_values(rows).build()
}

impl Reviews {
    pub(crate) async fn comment_texts(&self, review: ReviewId) -> Result<Vec<String>, DbError> {
        let query = "SELECT body FROM review_comments WHERE review_id = $1 ORDER BY ordinal";
        self.db().fetch_all(sql!(query, review)).await
    }

    pub(crate) async fn insert_comments(
        &self,
        batch: &mut Batch,
        pull: &Pull,
        review: ReviewId,
        comments: &[Prepared],
    ) -> Result<(), DbError> {
        if comments.is_empty() {
            return Ok(());
        }
        let threads: Vec<_> = comments
            .iter()
            .filter_map(|it| it.thread.as_ref())
            .collect();
        if !threads.is_empty() {
            batch.push(insert_threads(pull, &threads));
        }
        for reply in comments.iter().filter(|it| it.thread.is_none()) {
            let exists = "SELECT id FROM review_threads WHERE id = $1";
            batch.push(sql!(exists, reply.thread_id).guarded(Guard::Rows(1)));
        }
        let last = "SELECT coalesce(max(ordinal), 0) FROM review_comments WHERE review_id = $1";
        let last: u64 = self.db().fetch_one(sql!(last, review)).await?;
        let rows = comments.iter().zip(last + 1..).map(|(it, ordinal)| {
            let row: [&dyn ToValue; 9] = [
                &it.id,
                &pull.issue.repository_id,
                &review,
                &it.thread_id,
                &ordinal,
                &it.quoted_size(),
                &it.body.len(),
                &self.db().now(),
                &it.body,
            ];
            row.map(ToValue::to_value)
        });
        let mut insert = SqlBuilder::new(sql!(
            "INSERT INTO review_comments (id, repository_id, review_id, thread_id, ordinal, \
             quoted_size, body_size, created, body)"
        ));
        batch.push(insert.push_values(rows).build());
        Ok(())
    }

    /// Adds the effects of submitting a review: its author's verdict, the count and the timeline entry.
    pub(crate) fn record_submission(
        &self,
        batch: &mut Batch,
        pull: &Pull,
        (id, author, verdict): (ReviewId, AccountId, Verdict),
        mentioned: Vec<AccountId>,
    ) -> Result<(), DbError> {
        if verdict != Verdict::Commented {
            batch.push(sql!(
                "UPDATE reviews SET is_latest = CASE WHEN id = $1 THEN 1 ELSE 0 END \
                 WHERE issue_id = $2 AND author_id = $3 AND (id = $1 OR is_latest = 1)",
                id,
                pull.issue.id,
                author
            ));
        }
        tracker_core::reindex(self.db(), batch, pull.issue.id);
        batch.push(recount(pull));
        let (tracker, review) = (&self.pulls.tracker, id.0);
        let change = Change::ReviewSubmitted { review, verdict };
        tracker.record_with_mentions(batch, &pull.issue, author, change, mentioned)?;
        Ok(())
    }
}
