//! The events of edits to submitted reviews and their comments.

use domain::{DbError, Viewer};
use platform_db::Batch;
use platform_jobs::Event;
use review_pulls::Pull;
use serde::{Deserialize, Serialize};
use tracker_core::{Change, EntryId, IssueChanged, Topic};

use crate::{ReviewComment, Reviews, Thread};

/// An inline comment as it was before its deletion.
#[derive(Debug, Serialize, Deserialize)]
pub struct CommentSnapshot {
    /// Its thread, without the comments.
    pub thread: Thread,
    /// The comment.
    pub comment: ReviewComment,
}

impl Reviews {
    /// Adds the event of a change that the timeline does not show.
    pub(crate) fn publish_edit(
        &self,
        batch: &mut Batch,
        viewer: &Viewer,
        pull: &Pull,
        change: Change,
    ) -> Result<(), DbError> {
        let Some(actor) = viewer.account() else {
            return Ok(());
        };
        let event = IssueChanged {
            repository: pull.issue.repository_id,
            issue: pull.issue.id,
            is_pull: true,
            actor,
            entry: EntryId(self.db().new_id()),
            time: self.db().now(),
            change,
            mentioned: Vec::new(),
        };
        tracker_core::reindex(self.db(), batch, pull.issue.id);
        Topic::issue(&pull.issue).touch(self.db(), batch);
        event.publish(self.db(), batch)
    }
}
