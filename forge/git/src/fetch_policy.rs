//! The objects that a reader may request by id.

use domain::Repository;
use git_serve::{Policy, WantPolicy};

use crate::GitState;

impl GitState {
    /// Returns the policy of a fetch over HTTP or SSH.
    ///
    /// As in REST, any object in the repository's own packs can be requested by id, so that partial clones and CI
    /// jobs survive a force-push. A wiki has no such route, and serves only what its refs reach.
    pub(crate) fn fetch_policy(&self, repository: &Repository, session_id: String) -> Policy {
        let mut policy = self.git.config.policy(session_id);
        if !repository.is_wiki() {
            policy.upload.wants = WantPolicy::Any;
        }
        policy
    }
}
