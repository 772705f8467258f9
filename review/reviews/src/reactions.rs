//! Reactions to inline comments, which the tracker stores with those to other comments.

use domain::{Repository, Viewer};
use platform_db::{Guard, sql};
use review_pulls::Pull;
use tracker_core::{EntryId, Reactable, Reaction};

use crate::error::Result;
use crate::{CommentId, Reviews};

impl CommentId {
    /// Returns the comment as the subject of reactions.
    pub fn reactable(self, pull: &Pull) -> Reactable<'_> {
        Reactable {
            issue: &pull.issue,
            comment: Some(EntryId(self.0)),
        }
    }
}

impl Reviews {
    /// Adds or removes the viewer's reaction to a submitted comment. Returns it, and whether that changed anything.
    #[boxed::future]
    pub async fn react(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
        id: CommentId,
        content: &str,
        is_added: bool,
    ) -> Result<(Reaction, bool)> {
        let select = "SELECT c.id FROM review_comments c CROSS JOIN reviews r \
            WHERE c.id = $1 AND r.id = c.review_id AND r.issue_id = $2 AND r.sequence > 0";
        let exists = sql!(select, id, pull.issue.id).guarded(Guard::Rows(1));
        Ok(self
            .pulls
            .tracker
            .react_to(
                viewer,
                repository,
                (id.reactable(pull), exists),
                content,
                is_added,
            )
            .await?)
    }
}
