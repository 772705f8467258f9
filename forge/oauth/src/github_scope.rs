//! The scope names of GitHub, which the clients that were written for it send.

use crate::error::ProtocolError;
use crate::scope::Scope;

/// Comes with each of GitHub's names, because every GitHub token can read its own user.
pub(crate) const BASE: &str = "profile:read read:misc";

/// Every permission of `write:repository` but deletion and workflows, which GitHub grants apart.
pub(crate) const REPO: &str = "contents:write pull-requests:write statuses:write checks:write actions:write \
    deployments:write security-events:write repository-projects:write administration:write \
    webhooks:write secrets:write";

/// GitHub's names, and the scopes that each of them stands for. The last group is for features that
/// do not exist here.
const NAMES: [(&str, &str); 28] = [
    ("repo public_repo", REPO),
    ("repo:status", "statuses:write"),
    ("repo_deployment", "deployments:write"),
    ("security_events", "security-events:write"),
    ("workflow", "workflows:write"),
    ("delete_repo", "repository-deletion:write"),
    (
        "project",
        "repository-projects:write organization-projects:write",
    ),
    (
        "read:project",
        "repository-projects:read organization-projects:read",
    ),
    ("admin:repo_hook write:repo_hook", "webhooks:write"),
    ("read:repo_hook", "webhooks:read"),
    ("read:org", "members:read organization-projects:read"),
    ("write:org", "members:write organization-projects:write"),
    ("admin:org", "write:organization"),
    ("admin:org_hook", "organization-webhooks:write"),
    ("manage_runners:org", "organization-runners:write"),
    ("read:packages", "packages:read"),
    ("write:packages", "packages:write"),
    ("delete:packages", "packages:write package-deletion:write"),
    ("notifications", "write:notification"),
    ("user:follow", "followers:write"),
    ("user:email", "emails:read"),
    ("write:gpg_key admin:gpg_key", "gpg-keys:write"),
    ("read:gpg_key", "gpg-keys:read"),
    (
        "read:public_key write:public_key admin:public_key",
        "ssh-keys:read",
    ),
    (
        "read:ssh_signing_key write:ssh_signing_key admin:ssh_signing_key",
        "ssh-keys:read",
    ),
    ("site_admin", "read:admin"),
    ("read:audit_log", "audit-log:read"),
    (
        "gist codespace read:discussion write:discussion repo:invite",
        "",
    ),
];

/// Parses a scope that may have both GitHub's names and ours.
pub(crate) fn parse(text: &str) -> Result<Scope, ProtocolError> {
    let requested = Vec::from_iter(text.split([' ', ',']));
    let mut names = Vec::new();
    for &name in &requested {
        match NAMES
            .iter()
            .find(|(known, _)| known.split(' ').any(|it| it == name))
        {
            Some(&(_, REPO)) => names.extend([BASE, REPO, "write:issue write:notification"]),
            Some(&(_, meaning)) => names.extend([BASE, meaning]),
            None => names.push(name),
        }
    }
    if requested.contains(&"public_repo") && !requested.contains(&"repo") {
        names.push("public-only");
    }
    Scope::parse(&names.join(" "))
}
