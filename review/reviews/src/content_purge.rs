//! Removes the excerpts and suggestions on purged commits, and the reviews of deleted pull requests.
//!
//! The text that people wrote stays. The bot's texts go, because they quote the code.

use async_trait::async_trait;
use domain::AccountId;
use frontend_content::TreeNode;
use frontend_core::content_purge::{ContentPurgeStep, Holder, PurgedContent};
use frontend_core::purge_steps::{Copies, REMOVED};
use git_id::ObjectId;
use git_store::View;
use platform_db::{Batch, Db, DbError, RowScan, sql};
use platform_jobs::{JobError, Progress};
use tracker_core::{IssueChanged, IssueId, delete_some, reindex, reindex_selected, run_round};

use crate::{REVIEW_BOT, Reviews, Suggestion};

const THREADS: RowScan = RowScan {
    candidates: "SELECT id FROM review_threads WHERE repository_id = $1 AND (hunk <> '' OR quoted <> '' OR is_on_file = 1)",
    texts: "SELECT id, commit_id || ' ' || anchor_commit AS content FROM review_threads WHERE id IN ({ids})",
    removal: &[],
    rows_per_query: RowScan::SHORT_TEXTS,
};

/// The texts of the bot's reviews, which list its findings.
pub(crate) const BOT_REVIEWS: &[Copies] = &[Copies::new(
    "bot_review",
    "Reviews by the bot",
    RowScan {
        candidates: "SELECT id FROM reviews WHERE repository_id = $1 AND author_id = 1000002 AND body <> '[removed]'",
        texts: "SELECT id, commit_id FROM reviews WHERE id IN ({ids})",
        removal: &["UPDATE reviews SET body = '[removed]' WHERE id IN ({ids})"],
        rows_per_query: RowScan::SHORT_TEXTS,
    },
)
.with_statements(reindex_reviews)];

const _: () = assert!(REVIEW_BOT.0 == 1_000_002);

fn reindex_reviews(db: &Db, ids: &[i64]) -> Result<Batch, DbError> {
    let (mut batch, issues) = (
        Batch::new(),
        "SELECT DISTINCT issue_id AS id FROM reviews WHERE id IN ({ids})",
    );
    reindex_selected(db, &mut batch, RowScan::with_ids(issues, ids));
    Ok(batch)
}

/// Returns a comment with a placeholder for each suggestion.
fn without_suggestions(mut body: &str) -> String {
    let mut result = String::new();
    while let Some(suggestion) = Suggestion::parse(body) {
        result.extend([suggestion.before, REMOVED, "\n"]);
        body = suggestion.after;
    }
    result + body
}

impl Reviews {
    /// Removes what a thread has of the code. It keeps its path only if a remaining commit has that too.
    async fn redact_thread(
        &self,
        view: &View,
        content: &PurgedContent,
        id: i64,
    ) -> Result<(), JobError> {
        let (db, select) = (
            self.db(),
            "SELECT issue_id, path, anchor_commit FROM review_threads WHERE id = $1",
        );
        let thread: Option<(IssueId, String, String)> = db.fetch_optional(sql!(select, id)).await?;
        let Some((issue, path, anchor)) = thread else {
            return Ok(());
        };
        let anchor: ObjectId = anchor.parse()?;
        self.redact_comments(id).await?;
        let head = self.pulls.by_id(issue).await?.map(|pull| pull.head());
        let commits = [Some(anchor), head, view.refs().head_id()]
            .into_iter()
            .flatten();
        let commits = Vec::from_iter(commits.filter(|it| !content.includes(it)));
        let read = view.read(move |objects| {
            for commit in commits.iter().filter(|it| objects.contains(it)) {
                if TreeNode::find(objects, commit, &path)?.is_some() {
                    return Ok(path);
                }
            }
            Ok(REMOVED.to_owned())
        });
        let update = "UPDATE review_threads SET hunk = '', quoted = '', path = $2, \
            anchor_path = CASE WHEN $3 = 1 THEN $2 ELSE anchor_path END WHERE id = $1";
        let path: String = read.await?;
        let is_anchor_purged = i64::from(content.includes(&anchor));
        let mut batch = Batch::from(sql!(update, id, path, is_anchor_purged));
        reindex(db, &mut batch, issue);
        db.execute(batch).await?;
        Ok(())
    }

    async fn redact_comments(&self, thread: i64) -> Result<(), DbError> {
        let select = "SELECT c.id, r.author_id FROM review_comments c JOIN reviews r ON r.id = c.review_id \
            WHERE c.thread_id = $1";
        let db = self.db();
        for (id, author) in db
            .fetch_all::<(i64, AccountId)>(sql!(select, thread))
            .await?
        {
            let select = sql!("SELECT body FROM review_comments WHERE id = $1", id);
            let old: String = db.fetch_optional(select).await?.unwrap_or_default();
            let new = match author == REVIEW_BOT {
                true => REMOVED.to_owned(),
                false => without_suggestions(&old),
            };
            if new != old {
                let update = "UPDATE review_comments SET body = $2, body_size = $3 WHERE id = $1";
                db.execute(sql!(update, id, new, new.len())).await?;
            }
        }
        Ok(())
    }
}

#[async_trait]
impl ContentPurgeStep for Reviews {
    async fn holders(&self, content: &PurgedContent) -> Result<Vec<Holder>, JobError> {
        let copies = Copies::new("review_thread", "Excerpts in review comments", THREADS);
        let is_purged = |text: &str| content.is_mentioned_in(text);
        let found = copies.holder(self.db(), &content.repository, &is_purged);
        Ok(Vec::from_iter(found.await?))
    }

    async fn remove(&self, content: &PurgedContent) -> Result<Progress, JobError> {
        let view = View::open(&self.state().git, &content.repository).await?;
        let mut cursor = THREADS.start(&content.repository.key);
        while let Some(rows) = cursor.next(self.db()).await? {
            for (id, commits) in rows {
                if content.is_mentioned_in(&commits) {
                    Box::pin(self.redact_thread(&view, content, id)).await?;
                }
            }
        }
        Ok(Progress::Done)
    }
}

/// Deletes the reviews of a deleted pull request. Comments go first, because their reviews lead to them.
pub(crate) async fn delete_of_pull(db: Db, event: IssueChanged) -> Result<Progress, JobError> {
    let of_reviews = sql!(
        "review_id IN (SELECT id FROM reviews WHERE issue_id = $1)",
        event.issue
    );
    let comments = Batch::from(delete_some("review_comments", "id", of_reviews));
    if run_round(&db, comments).await? == Progress::More {
        return Ok(Progress::More);
    }
    let tables = ["review_threads", "review_viewed_files", "reviews"];
    let deletions =
        tables.map(|table| delete_some(table, "id", sql!("issue_id = $1", event.issue)));
    Ok(run_round(&db, Batch::from(Vec::from(deletions))).await?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suggestions_go_and_other_text_stays() {
        let body = "One\n```suggestion\na\n```\nTwo\n```\nb\n```\n~~~suggestion\nc\n~~~";
        let expected = "One\n[removed]\nTwo\n```\nb\n```\n[removed]\n";
        assert_eq!(without_suggestions(body), expected);
        assert_eq!(without_suggestions(expected), expected);
    }
}
