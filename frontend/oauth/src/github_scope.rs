//! The scope names of GitHub, which clients of the device flow send.

use crate::error::ProtocolError;
use crate::scope::Scope;

/// Comes with each of GitHub's names, because every GitHub token can read its own user.
const BASE: &str = "read:user read:misc";

const REPO: &str = "write:repository write:issue write:notification";

/// GitHub's names, and the scopes that each of them stands for. The last group is for features that
/// do not exist here or are closed to applications.
const NAMES: [(&str, &str); 12] = [
    ("repo public_repo", REPO),
    (
        "repo:status repo_deployment repo:invite security_events workflow delete_repo project \
         admin:repo_hook write:repo_hook",
        "write:repository",
    ),
    ("read:repo_hook read:project", "read:repository"),
    ("read:org", "read:organization"),
    (
        "write:org admin:org admin:org_hook manage_runners:org",
        "write:organization",
    ),
    ("read:packages", "read:package"),
    ("write:packages delete:packages", "write:package"),
    ("notifications", "write:notification"),
    ("user:follow write:gpg_key admin:gpg_key", "write:user"),
    (
        "user:email read:public_key read:gpg_key read:ssh_signing_key",
        "read:user",
    ),
    ("site_admin read:audit_log", "read:admin"),
    (
        "gist codespace read:discussion write:discussion write:public_key admin:public_key \
         write:ssh_signing_key admin:ssh_signing_key",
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
            Some(&(_, meaning)) => names.extend([BASE, meaning]),
            None => names.push(name),
        }
    }
    if requested.contains(&"public_repo") && !requested.contains(&"repo") {
        names.push("public-only");
    }
    Scope::parse(&names.join(" "))
}
