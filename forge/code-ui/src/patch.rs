//! Diffs and patches as plain text.

use axum::response::Response;
use frontend_content::{CommitPatch, PatchFormat, TreeNode, format_diff_as};
use frontend_ui::error::PageError;
use git_id::ObjectId;
use http::StatusCode;

use crate::context::CodePage;

impl CodePage {
    /// Responds with the changes between two commits as `git diff` prints them.
    #[boxed::future]
    pub async fn diff_text(
        &self,
        old: ObjectId,
        new: ObjectId,
        format: PatchFormat,
    ) -> Result<Response, PageError> {
        let read = self.view.run(move |services| {
            let [old, new] = [old, new].map(|commit| TreeNode::root(services.objects, &commit));
            let Some((old, new)) = old?.zip(new?) else {
                return Ok(CommitPatch::NotFound);
            };
            Ok(format_diff_as(services, Some(&old.id), &new.id, format)?
                .map_or(CommitPatch::TooLarge, CommitPatch::Text))
        });
        patch_response(read.await?)
    }
}

/// Responds with a patch, or with the reason why there is none.
pub fn patch_response(patch: CommitPatch) -> Result<Response, PageError> {
    match patch {
        CommitPatch::Text(text) => Ok(CommitPatch::response(text)),
        CommitPatch::NotFound => Err(PageError::not_found()),
        CommitPatch::TooLarge => {
            let message = "This patch is too large to be sent; fetch the commit instead.";
            Err(PageError::new(StatusCode::PAYLOAD_TOO_LARGE, message))
        }
    }
}
