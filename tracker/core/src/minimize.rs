//! Minimized comments, which the conversation shows collapsed.

use domain::permissions::Reason;
use domain::{Repository, Viewer};
use platform_db::{Batch, sql, text_enum};

use crate::access::is_writer;
use crate::error::Result;
use crate::{Comment, Issue, Post, Topic, Tracker, TrackerError};

/// `is_moderated` is set while someone other than its author has minimized a comment.
pub(crate) const MIGRATION: &str = "
ALTER TABLE issue_posts ADD COLUMN minimized_reason TEXT;
ALTER TABLE issue_posts ADD COLUMN is_moderated BIGINT NOT NULL DEFAULT 0
";

text_enum! {
    /// The reason for minimizing a comment.
    pub enum MinimizedReason {
        /// It no longer applies.
        Outdated = "outdated",
        /// It has been dealt with.
        Resolved = "resolved",
        /// It repeats another comment.
        Duplicate = "duplicate",
        /// It is about something else.
        OffTopic = "off-topic",
        /// It adds nothing.
        LowQuality = "low-quality",
        /// It is spam.
        Spam = "spam",
        /// It is abusive.
        Abuse = "abuse",
    }
}

impl MinimizedReason {
    /// All reasons.
    pub const ALL: [Self; 7] = [
        Self::Outdated,
        Self::Resolved,
        Self::Duplicate,
        Self::OffTopic,
        Self::LowQuality,
        Self::Spam,
        Self::Abuse,
    ];
}

impl Tracker {
    /// Minimizes a comment, or restores it if there is no reason. Its author cannot override a writer.
    #[boxed::future]
    pub async fn minimize_comment(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        issue: &Issue,
        comment: &Comment,
        reason: Option<MinimizedReason>,
    ) -> Result<Comment> {
        let actor = Post::comment(issue, comment).authorize_edit(viewer, repository)?;
        self.require_unblocked(viewer, repository, issue.kind(), issue.author_id)
            .await?;
        let update = sql!(
            "UPDATE issue_posts SET minimized_reason = $2, is_moderated = $3 \
             WHERE id = $1 AND is_moderated IN (0, $4)",
            comment.id,
            reason,
            reason.is_some() && actor != comment.author_id,
            is_writer(viewer, repository, issue.kind()),
        );
        let mut batch = Batch::from(update);
        Topic::issue(issue).touch(&self.db, &mut batch);
        let changed = self.db.execute(batch).await?.changed(0);
        match self.comment_by_id(comment.id).await? {
            None => Err(TrackerError::NotFound),
            Some(_) if changed == 0 => Err(TrackerError::Forbidden(Reason::NotPermitted)),
            Some(comment) => Ok(comment),
        }
    }
}
