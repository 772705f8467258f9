//! The commit of a branch or of a push event.

use frontend_core::time::rfc3339_at;
use git_pack::Commit;
use serde::Serialize;
use utoipa::ToSchema;

use crate::model::verification::{PayloadUser, Verification};
use crate::text::truncate_lossy;

/// The commit at the tip of a branch.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct BranchCommit {
    id: String,
    message: String,
    url: String,
    pub(crate) author: PayloadUser,
    pub(crate) committer: PayloadUser,
    pub(crate) verification: Verification,
    timestamp: String,
    /// The paths that the commit added.
    pub added: Option<Vec<String>>,
    /// The paths that it removed.
    pub removed: Option<Vec<String>>,
    /// The paths that it modified.
    pub modified: Option<Vec<String>>,
}

impl BranchCommit {
    /// Builds the model. `url` is the commit's web page.
    pub fn new(id: String, commit: &Commit, url: String, verification: Verification) -> Self {
        let committer = &commit.committer;
        Self {
            id,
            message: truncate_lossy(&commit.message),
            url,
            author: PayloadUser::new(&commit.author),
            timestamp: rfc3339_at(committer.time, committer.offset_minutes),
            committer: PayloadUser::new(committer),
            verification,
            added: None,
            removed: None,
            modified: None,
        }
    }
}
