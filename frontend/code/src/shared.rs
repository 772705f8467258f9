//! Code shared with other modules: revisions, signatures and diffs.

use axum::response::Response;
use domain::{DbError, Viewer};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_ui::error::PageError;
use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use git_store::View;

use crate::api::{Accounts, Verification};
use crate::content::{CommitPatch, Expected, Revision, TreeNode, format_diff, read_decoded_commit};
use crate::pages::{CodePage, patch_response};

/// Resolves a branch, tag or other revision to a commit, as git does.
pub async fn resolve_commit(view: &View, revision: &str) -> Result<ObjectId, ApiError> {
    Ok(Revision::resolve(view, revision, Expected::Commit)
        .await?
        .tip)
}

/// The signatures of some commits, read but not yet traced to accounts.
#[derive(Debug)]
pub struct CommitSignatures(Vec<(ObjectId, String, Verification)>);

impl CommitSignatures {
    /// Reads and checks the signatures. This blocks.
    pub fn read(objects: &Objects, commits: &[ObjectId]) -> Result<Self, ReadError> {
        let read = |id: &ObjectId| {
            let email = read_decoded_commit(objects, id)?.map(|commit| commit.committer.email);
            let email = String::from_utf8_lossy(&email.unwrap_or_default()).into_owned();
            Ok((*id, email, Verification::read(objects, id)?))
        };
        commits.iter().map(read).collect::<Result<_, _>>().map(Self)
    }

    /// Returns the first commit that pages would not show to the viewer as verified.
    pub async fn first_unverified(
        self,
        state: &AppState,
        viewer: &Viewer,
    ) -> Result<Option<ObjectId>, DbError> {
        let emails = self.0.iter().map(|(_, email, _)| email.as_str()).collect();
        let mut accounts = Accounts::load(state, viewer, emails).await?;
        for (id, email, mut verification) in self.0 {
            accounts.verify(&mut verification, &email).await?;
            if verification.verified_by().is_none() {
                return Ok(Some(id));
            }
        }
        Ok(None)
    }
}

impl CodePage {
    /// Responds with the changes between two commits as `git diff` prints them.
    pub async fn diff_text(&self, old: ObjectId, new: ObjectId) -> Result<Response, PageError> {
        let read = self.view.run(move |services| {
            let [old, new] = [old, new].map(|commit| TreeNode::root(services.objects, &commit));
            let Some((old, new)) = old?.zip(new?) else {
                return Ok(CommitPatch::NotFound);
            };
            Ok(format_diff(services, Some(&old.id), &new.id)?
                .map_or(CommitPatch::TooLarge, CommitPatch::Text))
        });
        patch_response(read.await?)
    }
}
