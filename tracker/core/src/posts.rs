//! The text of bodies and comments, and its history.

use domain::{AccountId, Page, Repository, Slice, Viewer};
use platform_db::{Batch, Guard, Statement, sql};
use runtime::Timestamp;

use crate::error::Result;
use crate::limits::{ROWS_PER_QUERY, VERSIONS};
use crate::query::{concat, is_in};
use crate::{Post, TextVersion, Tracker, TrackerError};

const OF_POST: &str = "FROM issue_post_versions WHERE issue_id = $1 AND post_id = $2";

/// Returns a statement that inserts a post. A comment's timeline entry must precede it.
pub(crate) fn insert_post(post: Post<'_>) -> Statement {
    let issue = post.issue;
    let (author, created, body) = match post.comment {
        Some(comment) => (comment.author_id, comment.created, &comment.body),
        None => (issue.author_id, issue.created, &issue.body),
    };
    sql!(
        "INSERT INTO issue_posts (id, issue_id, repository_id, is_comment, is_pull, author_id, created, \
         updated, sequence, body) VALUES ($1, $2, $3, $4, $5, $6, $7, $7, \
         coalesce((SELECT sequence FROM issue_timeline WHERE id = $1), 0), $8)",
        post.id(),
        issue.id,
        issue.repository_id,
        post.comment.is_some(),
        issue.is_pull,
        author,
        created,
        body,
    )
}

/// Returns a guard that a post still exists.
pub(crate) fn post_exists(post: Post<'_>) -> Statement {
    let select = "SELECT p.id FROM issue_posts p JOIN issues i ON i.id = p.issue_id \
         WHERE p.id = $1 AND i.repository_id + 0 = $2";
    sql!(select, post.id(), post.issue.repository_id).guarded(Guard::Rows(1))
}

impl Tracker {
    /// Adds to a batch the replacement of a post's text, guarded by the version that was read.
    pub(crate) fn rewrite_post(
        &self,
        batch: &mut Batch,
        post: Post<'_>,
        editor: AccountId,
        body: &str,
    ) {
        const KEEP: &str = "INSERT INTO issue_post_versions (issue_id, post_id, version, created, body, editor_id) \
             SELECT issue_id, id, content_version, updated, body,";
        let (id, version) = (
            post.id(),
            post.comment
                .map_or(post.issue.content_version, |it| it.content_version),
        );
        let update = "UPDATE issue_posts SET body = $3, updated = $4, content_version = content_version + 1 \
             WHERE id = $1 AND content_version = $2";
        let expire = format!("DELETE {OF_POST} AND version > 0 AND version <= $3");
        batch.extend([
            sql!(
                format!("{KEEP} author_id FROM issue_posts WHERE id = $1 AND content_version = 0"),
                id
            ),
            sql!(update, id, version, body, self.db.now()).guarded(Guard::Rows(1)),
            sql!(
                format!("{KEEP} $2 FROM issue_posts WHERE id = $1"),
                id,
                editor
            ),
            sql!(
                expire,
                post.issue.id,
                id,
                (version + 1).saturating_sub(VERSIONS)
            ),
        ]);
    }

    /// Lists the versions of a post, the newest first. One that was never edited has none.
    #[boxed::future]
    pub async fn history(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        post: Post<'_>,
        slice: Slice,
    ) -> Result<Page<TextVersion>> {
        post.authorize_read(viewer, repository)?;
        let (issue, id) = (post.issue.id, post.id());
        let query = sql!(
            format!("SELECT version {OF_POST} ORDER BY version DESC"),
            issue,
            id
        );
        let Page {
            items: versions,
            total,
        } = self.db.fetch_page::<u64>(query, slice).await?;
        let mut rows: Vec<(u64, AccountId, Timestamp, String)> = Vec::new();
        for versions in versions.chunks(ROWS_PER_QUERY) {
            let select = sql!(
                format!("SELECT version, editor_id, created, body {OF_POST} AND version"),
                issue,
                id
            );
            let query = concat([is_in(select, versions), sql!("ORDER BY version DESC")]);
            rows.append(&mut self.db.fetch_all(query).await?);
        }
        let editors: Vec<AccountId> = rows.iter().map(|row| row.1).collect();
        let editors = self.accounts(editors).await?;
        let items = rows
            .into_iter()
            .map(|(version, editor, created, body)| TextVersion {
                version,
                editor: editors.get(editor),
                body,
                created,
            });
        Ok(Page {
            items: items.collect(),
            total,
        })
    }

    /// Deletes an earlier version from a post's history, for example one with a secret.
    #[boxed::future]
    pub async fn delete_version(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        post: Post<'_>,
        version: u64,
    ) -> Result<()> {
        post.authorize_edit(viewer, repository)?;
        let delete = format!(
            "DELETE {OF_POST} AND version = $3 AND version < (SELECT content_version FROM issue_posts WHERE id = $2)"
        );
        match self
            .db
            .execute(sql!(delete, post.issue.id, post.id(), version))
            .await?
            .changed(0)
        {
            0 => Err(TrackerError::NotFound),
            _ => Ok(()),
        }
    }
}
