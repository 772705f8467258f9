//! Back-pressure from the job queue: while its backlog is full, the requests of the tenants that
//! filled it wait, and are refused if it stays full.
//!
//! A request is held before it takes a permit or changes anything, so it delays no read and can be
//! repeated. Signing in, administration and settings are never held: they may be what ends the flood.

use std::time::Duration;

use axum::extract::Request;
use domain::{Failure, Viewer};
use platform_resources::TenantId;

use crate::AppState;
use crate::error::ToFailure;

/// The longest wait, whatever the setting. No client waits longer.
const MAX_WAIT: Duration = Duration::from_secs(3600);

/// The REST routes of a repository that grant or revoke access, or that can stop a source of jobs.
const SETTINGS_ROUTES: [&str; 14] = [
    "actions",
    "branch_protections",
    "collaborators",
    "environments",
    "hooks",
    "inherited_protections",
    "keys",
    "pull_mirror",
    "push_mirrors",
    "rulesets",
    "security",
    "tag_protections",
    "teams",
    "transfer",
];

/// The error of a change that was refused because of the backlog.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the server is behind on background jobs and did not accept this change; try again in a few seconds"
)]
pub struct BacklogFull;

impl ToFailure for BacklogFull {
    /// 429 is the only status on which git retries by itself.
    fn failure(&self) -> Failure {
        Failure::Throttled
    }
}

impl AppState {
    /// Returns whether the job backlog is full for a viewer.
    pub fn is_backlog_full(&self, viewer: &Viewer) -> bool {
        self.backlog.is_full(&requesters(viewer))
    }

    /// Waits until the job backlog has room, for at most `job_backlog_wait_seconds`.
    #[boxed::future]
    pub async fn wait_for_backlog(&self, viewer: &Viewer) -> Result<(), BacklogFull> {
        let requesters = requesters(viewer);
        if !self.backlog.is_full(&requesters) {
            return Ok(());
        }
        let longest = Duration::from_secs(self.config.job_backlog_wait_seconds).min(MAX_WAIT);
        if longest.is_zero() {
            return Err(BacklogFull);
        }
        tokio::select! {
            () = self.backlog.wait_for_room(&requesters) => Ok(()),
            () = self.runtime.clock.sleep(longest) => Err(BacklogFull),
        }
    }
}

/// Returns the tenants under which a viewer's jobs are counted. Those of a push count under the pusher's account.
fn requesters(viewer: &Viewer) -> [TenantId; 2] {
    match viewer {
        Viewer::SignedIn(it) => {
            [it.user.id, it.user.job.map_or(it.user.id, |job| job.owner)].map(|id| TenantId(id.0))
        }
        Viewer::DeployKey(key) => [TenantId(key.by.0); 2],
        Viewer::Anonymous => [TenantId::ANONYMOUS; 2],
    }
}

/// Returns whether a REST request, with a path relative to its API, changes content.
pub(crate) fn is_held_api_request(request: &Request) -> bool {
    !request.method().is_safe() && is_held_api_path(request.uri().path())
}

/// Returns whether a request for a page changes content.
pub fn is_held_form(viewer: &Viewer, request: &Request) -> bool {
    !request.method().is_safe()
        && viewer.signed_in().is_some()
        && is_held_page_path(request.uri().path())
}

fn is_held_api_path(path: &str) -> bool {
    match Vec::from_iter(path.split('/').skip(1))[..] {
        ["repos", _, _, "file-contents"] => false,
        ["repos", _, _, route, ..] => !SETTINGS_ROUTES.contains(&route),
        ["repos", "migrate"] | ["user", "repos"] | ["org" | "orgs", _, "repos"] => true,
        _ => false,
    }
}

fn is_held_page_path(path: &str) -> bool {
    match Vec::from_iter(path.split('/').skip(1))[..] {
        ["repo", "create"] | ["repo", "migrate", "start"] => true,
        ["-" | "login" | "org" | "repo" | "user", ..] | [_, "-", ..] | [.., "preview"] => false,
        [_, _, route, ..] => !["actions", "settings"].contains(&route),
        _ => false,
    }
}
