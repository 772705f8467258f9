//! Comments.

use std::collections::HashMap;

use domain::{Action, DbError, Page, Repository, Slice, Viewer};
use platform_db::{Batch, Guard, sql};

use crate::access::{authorize, authorize_any};
use crate::attachments::delete_attachments;
use crate::cleanup::CleanUp;
use crate::error::Result;
use crate::limits::{ATTEMPTS, BODY_CHARS, ROWS_PER_QUERY};
use crate::posts::insert_post;
use crate::query::{concat, fetch_in, is_in};
use crate::search::reindex;
use crate::{
    AttachmentId, Change, Comment, CommentDetails, CommentOrder, EntryId, Issue, IssueEdit, Kind,
    Period, Post, Tracker, TrackerError, input,
};

const SELECT: &str = "SELECT p.id, p.issue_id, i.number AS issue_number, i.is_pull, p.author_id, p.body, \
     p.content_version, p.minimized_reason, p.created, p.updated \
     FROM issue_posts p JOIN issues i ON i.id = p.issue_id \
     WHERE p.is_comment + 0 = 1 AND p.id";

/// Changes of a comment.
#[derive(Clone, Copy, Debug, Default)]
pub struct CommentEdit<'a> {
    /// The text.
    pub body: &'a str,
    /// Refuses the edit unless this is the comment's `content_version`.
    pub expected_version: Option<u64>,
    /// The UUIDs of unattached uploads to attach.
    pub uploads: &'a [String],
    /// The attachments to delete.
    pub detach: &'a [AttachmentId],
}

fn validate(body: &str, has_files: bool) -> Result<()> {
    input::text("body", body, BODY_CHARS)?;
    match body.trim().is_empty() && !has_files {
        true => Err(TrackerError::invalid(
            "body",
            "the body of a comment must not be empty",
        )),
        false => Ok(()),
    }
}

impl Tracker {
    /// Adds a comment, with the viewer's unattached uploads of these UUIDs.
    #[boxed::future]
    pub async fn add_comment(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        issue: &Issue,
        body: &str,
        uploads: &[String],
    ) -> Result<Comment> {
        let mut batch = Batch::new();
        let comment = self
            .prepare_comment(&mut batch, viewer, repository, issue, body, uploads)
            .await?;
        self.commit(batch).await?;
        Ok(comment)
    }

    /// Adds a comment and then edits its issue, all or nothing.
    #[boxed::future]
    pub async fn comment_and_edit(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        issue: &Issue,
        body: &str,
        uploads: &[String],
        edit: &IssueEdit,
    ) -> Result<Comment> {
        for _ in 0..ATTEMPTS {
            let (issue, mut batch) = (self.reload(issue.id).await?, Batch::new());
            let comment = self
                .prepare_comment(&mut batch, viewer, repository, &issue, body, uploads)
                .await?;
            self.prepare_edit(&mut batch, viewer, repository, &issue, edit)
                .await?;
            match self.db.execute(batch).await {
                Ok(_) => return Ok(comment),
                Err(error) if error.failed_guard().is_some() => {}
                Err(error) => return Err(error.into()),
            }
        }
        Err(TrackerError::Changed)
    }

    async fn prepare_comment(
        &self,
        batch: &mut Batch,
        viewer: &Viewer,
        repository: &Repository,
        issue: &Issue,
        body: &str,
        uploads: &[String],
    ) -> Result<Comment> {
        let actor = self.authorize_comment(viewer, repository, issue).await?;
        validate(body, !uploads.is_empty())?;
        let mut event = self.event(issue, actor, Change::Commented);
        let comment = Comment {
            id: event.entry,
            issue_id: issue.id,
            issue_number: issue.number,
            is_pull: issue.is_pull,
            author_id: actor,
            body: body.to_owned(),
            content_version: 0,
            minimized_reason: None,
            created: event.time,
            updated: event.time,
        };
        let post = Post::comment(issue, &comment);
        self.claim_uploads(batch, actor, post, uploads).await?;
        event.mentioned = self
            .link_post(batch, viewer, repository, post, ["", body], "")
            .await?;
        self.record_event(batch, issue, &event)?;
        batch.push(insert_post(post));
        reindex(&self.db, batch, issue.id);
        Ok(comment)
    }

    /// Commits a batch whose guards fail only if something was deleted.
    pub(crate) async fn commit(&self, batch: impl Into<Batch>) -> Result<()> {
        match self.db.execute(batch).await {
            Err(error) if error.failed_guard().is_some() => Err(TrackerError::NotFound),
            result => Ok(result.map(drop)?),
        }
    }

    /// Finds a comment in a repository, with its issue.
    #[boxed::future]
    pub async fn comment(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        id: EntryId,
    ) -> Result<(Issue, Comment)> {
        authorize_any(viewer, repository, Action::Read)?;
        let comment = self
            .comment_by_id(id)
            .await?
            .ok_or(TrackerError::NotFound)?;
        let issue = self.reload(comment.issue_id).await?;
        issue.authorize(viewer, repository, Action::Read)?;
        Ok((issue, comment))
    }

    /// Finds a comment by its id.
    #[boxed::future]
    pub async fn comment_by_id(&self, id: EntryId) -> Result<Option<Comment>, DbError> {
        self.db
            .fetch_optional(sql!(format!("{SELECT} = $1"), id))
            .await
    }

    /// Replaces a comment's text. With `expected_version`, only if that is its `content_version`.
    #[boxed::future]
    pub async fn edit_comment(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        issue: &Issue,
        comment: &Comment,
        body: &str,
        expected_version: Option<u64>,
    ) -> Result<Comment> {
        let edit = CommentEdit {
            body,
            expected_version,
            ..CommentEdit::default()
        };
        self.edit_comment_with(viewer, repository, issue, comment, edit)
            .await
    }

    /// Changes a comment's text and attachments, all or nothing.
    #[boxed::future]
    pub async fn edit_comment_with(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        issue: &Issue,
        comment: &Comment,
        edit: CommentEdit<'_>,
    ) -> Result<Comment> {
        let (body, expected_version) = (edit.body, edit.expected_version);
        let actor = Post::comment(issue, comment).authorize_edit(viewer, repository)?;
        self.require_unblocked(viewer, repository, issue.kind(), issue.author_id)
            .await?;
        validate(body, comment.body.trim().is_empty())?;
        for _ in 0..ATTEMPTS {
            let comment = self
                .comment_by_id(comment.id)
                .await?
                .ok_or(TrackerError::NotFound)?;
            if expected_version.is_some_and(|version| version != comment.content_version) {
                break;
            }
            let (mut batch, post) = (Batch::new(), Post::comment(issue, &comment));
            self.change_attachments(&mut batch, actor, post, edit.uploads, edit.detach)
                .await?;
            if input::is_same_text(body, &comment.body) {
                if !batch.is_empty() {
                    self.commit(batch).await?;
                }
                return Ok(comment);
            }
            self.rewrite_post(&mut batch, post, actor, body);
            batch.push(sql!(
                "UPDATE issue_timeline SET updated = $2 WHERE id = $1",
                comment.id,
                self.db.now()
            ));
            reindex(&self.db, &mut batch, issue.id);
            let mentioned = self
                .link_post(
                    &mut batch,
                    viewer,
                    repository,
                    post,
                    ["", body],
                    &comment.body,
                )
                .await?;
            let change = Change::CommentEdited {
                comment: comment.id,
                old: comment.body.clone(),
            };
            self.record_with_mentions(&mut batch, issue, actor, change, mentioned)?;
            match self.db.execute(batch).await {
                Ok(_) => {
                    return self
                        .comment_by_id(comment.id)
                        .await?
                        .ok_or(TrackerError::NotFound);
                }
                Err(error) if error.failed_guard().is_some() => {}
                Err(error) => return Err(error.into()),
            }
        }
        Err(TrackerError::Changed)
    }

    /// Deletes a comment with its history, reactions and attachments.
    #[boxed::future]
    pub async fn delete_comment(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        issue: &Issue,
        comment: &Comment,
    ) -> Result<()> {
        let actor = Post::comment(issue, comment).authorize_edit(viewer, repository)?;
        let id = comment.id;
        let mut batch = Batch::from(vec![
            sql!("DELETE FROM issue_posts WHERE id = $1", id).guarded(Guard::Rows(1)),
            sql!("DELETE FROM issue_timeline WHERE id = $1", id),
            sql!(
                "DELETE FROM issue_post_versions WHERE issue_id = $1 AND post_id = $2",
                issue.id,
                id
            ),
        ]);
        delete_attachments(
            &mut batch,
            &self.state.forge.blobs,
            sql!("post_id = $1", id),
        );
        self.start_clean_up(&mut batch, CleanUp::Comment(issue.id, id))?;
        reindex(&self.db, &mut batch, issue.id);
        self.record(
            &mut batch,
            issue,
            actor,
            Change::CommentDeleted {
                comment: Box::new(comment.clone()),
            },
        )?;
        self.commit(batch).await
    }

    /// Lists the comments of an issue or of the whole repository, the oldest first.
    #[boxed::future]
    pub async fn comments(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        issue: Option<&Issue>,
        period: Period,
        slice: Slice,
    ) -> Result<Page<CommentDetails>> {
        let order = CommentOrder::default();
        self.comments_in_order(viewer, repository, issue, period, order, slice)
            .await
    }

    /// Like [`Self::comments`], in any order.
    #[boxed::future]
    pub async fn comments_in_order(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        issue: Option<&Issue>,
        period: Period,
        order: CommentOrder,
        slice: Slice,
    ) -> Result<Page<CommentDetails>> {
        let (condition, order) = if let Some(issue) = issue {
            issue.authorize(viewer, repository, Action::Read)?;
            (
                sql!("issue_id = $1", issue.id),
                order.clause("updated", &["sequence"]),
            )
        } else {
            authorize_any(viewer, repository, Action::Read)?;
            let kinds = Kind::ALL
                .into_iter()
                .filter(|it| authorize(viewer, repository, *it, Action::Read).is_ok());
            let start = sql!("repository_id = $1 AND is_pull", repository.key);
            (
                is_in(start, kinds.map(|kind| kind == Kind::Pull)),
                order.clause("updated", &["created", "sequence", "id"]),
            )
        };
        let select = sql!("SELECT id FROM issue_posts WHERE is_comment = 1 AND");
        let query = concat([select, condition, period.conditions("updated"), order]);
        let Page { items: ids, total } = self.db.fetch_page::<EntryId>(query, slice).await?;
        let items = self
            .comment_details(self.comments_by_ids(&ids).await?)
            .await?;
        Ok(Page { items, total })
    }

    /// Loads those of some comments that exist, in the given order.
    #[boxed::future]
    pub async fn comments_by_ids(&self, ids: &[EntryId]) -> Result<Vec<Comment>, DbError> {
        let comments: Vec<Comment> = fetch_in(&self.db, [SELECT, ""], ids, ROWS_PER_QUERY).await?;
        let mut comments: HashMap<_, _> = comments.into_iter().map(|it| (it.id, it)).collect();
        Ok(ids.iter().filter_map(|id| comments.remove(id)).collect())
    }

    /// Loads the authors and attachments of comments.
    #[boxed::future]
    pub async fn comment_details(
        &self,
        comments: Vec<Comment>,
    ) -> Result<Vec<CommentDetails>, DbError> {
        let (authors, posts): (Vec<_>, Vec<_>) =
            comments.iter().map(|it| (it.author_id, it.id.0)).unzip();
        let authors = self.accounts(authors).await?;
        let mut attachments = self.attachments_of(&posts).await?;
        let details = comments.into_iter().map(|comment| CommentDetails {
            author: authors.get(comment.author_id),
            attachments: attachments.remove(&comment.id.0).unwrap_or_default(),
            comment,
        });
        Ok(details.collect())
    }
}
