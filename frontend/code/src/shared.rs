//! What other modules reuse of this one: revisions, signatures and patches.

use axum::response::Response;
use domain::{DbError, Viewer};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_ui::error::PageError;
use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use git_store::View;

use crate::api::{Accounts, Verification};
use crate::content::{
    CommitPatch, Expected, PatchFormat, Revision, TreeNode, format_diff, read_decoded_commit,
};
use crate::limits::MAX_PATCH_BYTES;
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

    /// Responds with commits, oldest first, as a mailbox for `git am`. Merge commits are left out.
    pub async fn patch_text(&self, commits: Vec<ObjectId>) -> Result<Response, PageError> {
        let read = self.view.run(move |services| {
            let mut mailbox = Vec::new();
            for id in &commits {
                if (services.objects.commit(id)?).is_some_and(|commit| commit.parents.len() > 1) {
                    continue;
                }
                match CommitPatch::read(services, id, PatchFormat::Mail)? {
                    CommitPatch::Text(mail) => mailbox.extend(mail),
                    other => return Ok(other),
                }
                if mailbox.len() > MAX_PATCH_BYTES {
                    return Ok(CommitPatch::TooLarge);
                }
            }
            Ok(CommitPatch::Text(mailbox))
        });
        patch_response(read.await?)
    }
}
