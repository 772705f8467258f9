//! Events of git traffic: pushes, clones, fetches and archives.

use std::net::IpAddr;

use crate::audit::{Actor, Event};
use crate::permissions::Means;
use crate::{Repository, Viewer};

/// The beginning of their actions.
pub(super) const GIT_PREFIX: &str = "git.";

impl Event {
    /// Creates an event of git traffic, with the credential that the client used.
    pub fn for_git(
        action: &'static str,
        repository: &Repository,
        viewer: &Viewer,
        address: Option<IpAddr>,
    ) -> Self {
        Self::for_repository(action, repository)
            .with_actor(Actor::new(viewer, address))
            .detail("credential", credential(viewer, address))
    }
}

fn credential(viewer: &Viewer, address: Option<IpAddr>) -> String {
    match viewer {
        // A background job has no client, and its viewer's credential is made up.
        _ if address.is_none() => "none".to_owned(),
        Viewer::Anonymous => "none".to_owned(),
        Viewer::DeployKey(key) => format!("deploy_key {}", key.id),
        Viewer::SignedIn(signed_in) => match signed_in.means {
            Means::Password => "password".to_owned(),
            Means::Token(id) if signed_in.user.job.is_some() => format!("job_token {id}"),
            Means::Token(id) if signed_in.scopes.is_delegated() => format!("oauth_token {id}"),
            Means::Token(id) => format!("token {id}"),
            Means::Session(id) => format!("session {id}"),
            Means::Key(id) => format!("ssh_key {id}"),
            Means::Certificate { .. } => "ssh_certificate".to_owned(),
        },
    }
}
