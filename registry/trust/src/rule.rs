//! A rule: the ID tokens that it accepts, and the scopes that they get.

use std::collections::BTreeMap;

use domain::Scopes;
use domain::tokens::PackageScope;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::error::{Result, invalid};

const MAX_CLAIMS: usize = 16;
const MAX_TEXT_BYTES: usize = 500;
/// The claims that tell the customers of a shared issuer apart. A rule needs one of them.
const IDENTIFYING: [&str; 9] = [
    "sub",
    "repository",
    "repository_id",
    "repository_owner",
    "repository_owner_id",
    "project_path",
    "project_id",
    "namespace_path",
    "namespace_id",
];
/// The keys that name an account in subjects of the form `KEY:VALUE:…`, as those of Buildkite and HCP Terraform do.
const ACCOUNT_KEYS: [&str; 8] = [
    "account",
    "org",
    "organization",
    "owner",
    "repository_id",
    "repository_owner",
    "repository_owner_id",
    "serviceaccount",
];
/// The claims of GitHub and GitLab that name a job's trigger, with the triggers that outsiders can cause.
const OPEN_TRIGGERS: [(&str, &[&str]); 2] = [
    (
        "event_name",
        &[
            "pull_request",
            "issue",
            "discussion",
            "workflow_run",
            "fork",
            "watch",
            "gollum",
        ],
    ),
    (
        "pipeline_source",
        &["merge_request", "external_pull_request"],
    ),
];

/// The jobs of an outside CI service that get a token for some of an owner's packages. This is a stored format.
#[derive(Clone, Debug, Default, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(default, deny_unknown_fields)]
#[schema(as = TrustedPublisherOptions)]
pub(crate) struct Rule {
    /// The `iss` of the ID tokens, such as `https://token.actions.githubusercontent.com`.
    pub(crate) issuer: String,
    /// The claims that a token must have. A value may end in `*`.
    pub(crate) claims: BTreeMap<String, String>,
    /// The packages, each as `TYPE` or `TYPE/NAME`, where the name may end in `*`.
    pub(crate) packages: Vec<String>,
    /// Whether the jobs may publish, and not only read.
    pub(crate) publish: bool,
}

/// Returns a claim as text. Services send numbers and booleans in either form.
pub(crate) fn claim(claims: &Value, name: &str) -> Option<String> {
    match &claims[name] {
        Value::String(text) => Some(text.clone()),
        value @ (Value::Number(_) | Value::Bool(_)) => Some(value.to_string()),
        _ => None,
    }
}

/// Whether a value of an identifying claim matches the tokens of only one account.
fn is_specific(value: &str) -> bool {
    let Some(start) = value.strip_suffix('*') else {
        return true;
    };
    // A third part shows that the account's name is whole.
    let names_account = Vec::from_iter(start.split(':'))
        .windows(3)
        .any(|it| ACCOUNT_KEYS.contains(&it[0]) && !it[1].is_empty());
    names_account || start.contains('/') && !["org/", "https://", "spiffe://"].contains(&start)
}

/// Returns a claim's value or pattern with the parts in lower case whose case its issuer ignores. GitHub and GitLab
/// ignore that of accounts and repositories, and GitHub that of environments. Refs keep theirs.
fn normalize(name: &str, text: &str, is_github: bool) -> String {
    match name {
        "repository" | "repository_owner" | "project_path" | "namespace_path" => {
            text.to_ascii_lowercase()
        }
        "environment" if is_github => text.to_ascii_lowercase(),
        "sub" => {
            let folded = match Vec::from_iter(text.split(':'))[..] {
                ["repo", _, "environment", ..] => 4,
                ["repo" | "project_path", ..] => 2,
                _ => 0,
            };
            let parts = text
                .split(':')
                .enumerate()
                .map(|(at, part)| match at < folded {
                    true => part.to_ascii_lowercase(),
                    false => part.to_owned(),
                });
            Vec::from_iter(parts).join(":")
        }
        _ => text.to_owned(),
    }
}

/// Whether a token has a claim with a value, which may end in `*`.
fn has_claim(claims: &Value, name: &str, wanted: &str) -> bool {
    // GitHub Enterprise has many addresses, so its tokens are known by their claims.
    let is_github = claims["repository"].is_string();
    let wanted = normalize(name, wanted, is_github);
    claim(claims, name).is_some_and(|value| {
        let value = normalize(name, &value, is_github);
        wanted
            .strip_suffix('*')
            .map_or(value == wanted, |start| value.starts_with(start))
    })
}

/// Returns the scopes of a token for some of an owner's packages.
pub(crate) fn scopes(owner: &str, packages: &[String], may_publish: bool) -> Result<Scopes> {
    let names = Vec::from_iter(packages.iter().map(|it| match it.split_once('/') {
        Some((kind, name)) => format!("{}{kind}/{owner}/{name}", PackageScope::PREFIX),
        None => format!("{}{it}/{owner}", PackageScope::PREFIX),
    }));
    let level = if may_publish {
        "packages:write"
    } else {
        "packages:read"
    };
    let scopes = Scopes::parse(names.iter().map(String::as_str).chain([level]))
        .ok()
        .filter(|_| !names.is_empty());
    scopes.ok_or_else(|| {
        invalid(
            "packages",
            "give 1 to 32 entries of the form TYPE or TYPE/NAME, where only NAME may end in *",
        )
    })
}

impl Rule {
    pub(crate) fn check(&self, owner: &str, types: &[&str]) -> Result<()> {
        let is_line = |it: &String| {
            (1..=MAX_TEXT_BYTES).contains(&it.len()) && !it.contains(char::is_control)
        };
        if !is_line(&self.issuer) || crate::issuer::secure_url(&self.issuer).is_none() {
            return Err(invalid(
                "issuer",
                "use the issuer's address, which starts with https://",
            ));
        }
        let is_pattern =
            |it: &String| is_line(it) && !it.strip_suffix('*').unwrap_or(it).contains('*');
        if self.claims.len() > MAX_CLAIMS
            || !self
                .claims
                .iter()
                .all(|it| is_line(it.0) && is_pattern(it.1))
        {
            return Err(invalid(
                "claims",
                format!(
                    "give at most {MAX_CLAIMS}, each with a value in which * can only be the last character"
                ),
            ));
        }
        if !IDENTIFYING
            .iter()
            .any(|it| self.claims.get(*it).is_some_and(|value| is_specific(value)))
        {
            return Err(invalid(
                "claims",
                "they would match other customers of the issuer; name your account in sub, repository or project_path",
            ));
        }
        if !self
            .packages
            .iter()
            .all(|it| types.contains(&it.split('/').next().unwrap_or(it)))
        {
            return Err(invalid(
                "packages",
                format!("each must start with one of {}", types.join(", ")),
            ));
        }
        scopes(owner, &self.packages, self.publish).map(drop)
    }

    /// Returns the name of the first claim for which the rule refuses a token, or `None` if it accepts it.
    pub(crate) fn mismatch(&self, claims: &Value) -> Option<&str> {
        let mut wanted = self.claims.iter();
        if let Some((name, _)) = wanted.find(|(name, value)| !has_claim(claims, name, value)) {
            return Some(name.as_str());
        }
        let is_open = |(name, starts): &(&str, &[&str])| {
            self.publish
                && !self.claims.contains_key(*name)
                && claim(claims, name)
                    .is_some_and(|it| starts.iter().any(|start| it.starts_with(start)))
        };
        OPEN_TRIGGERS.into_iter().find(is_open).map(|it| it.0)
    }

    /// Returns whether the rule names the account or repository of a token, whose job may then learn why it is refused.
    pub(crate) fn concerns(&self, claims: &Value) -> bool {
        IDENTIFYING.iter().any(|name| {
            (self.claims.get(*name))
                .is_some_and(|it| is_specific(it) && has_claim(claims, name, it))
        })
    }

    /// Returns whether all tokens that it accepts name the same repository.
    fn names_one_repository(&self) -> bool {
        let is_exact = |name: &str| self.claims.get(name).is_some_and(|it| !it.ends_with('*'));
        // In a subject, a colon ends the repository's name.
        let has_whole_name = |subject: &String| {
            let rest = (subject.strip_prefix("repo:")).or(subject.strip_prefix("project_path:"));
            rest.is_some_and(|it| it.contains(':') || !it.ends_with('*'))
        };
        is_exact("repository")
            || is_exact("project_path")
            || self.claims.get("sub").is_some_and(has_whole_name)
    }

    /// Adds the ids of the account and the repository at the issuer, so that a later holder of their names is not
    /// trusted.
    pub(crate) fn pin(&mut self, claims: &Value) {
        // GitLab's id is that of the innermost group, of which a pattern can match several.
        let spans_groups = ["sub", "project_path", "namespace_path"]
            .iter()
            .filter_map(|it| self.claims.get(*it))
            .all(|it| it.ends_with('*') && !it.contains(":ref"));
        let mut names = vec!["repository_owner_id"];
        names.extend((!spans_groups).then_some("namespace_id"));
        if self.names_one_repository() {
            names.extend(["repository_id", "project_id"]);
        }
        for name in names {
            if let Some(id) = claim(claims, name).filter(|it| it.parse::<u64>().is_ok()) {
                self.claims.entry(name.to_owned()).or_insert(id);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::Rule;

    #[test]
    fn a_rule_for_one_repository_does_not_accept_a_later_holder_of_its_name() {
        for (name, pattern, value, is_pinned) in [
            ("repository", "acme/app", "acme/app", true),
            ("repository", "acme/*", "acme/app", false),
            ("project_path", "acme/app", "acme/app", true),
            ("sub", "repo:acme/app:*", "repo:acme/app:ref:main", true),
            ("sub", "repo:acme/app*", "repo:acme/app:ref:main", false),
            ("repository_owner", "acme", "acme", false),
        ] {
            let token = |id: &str| json!({name: value, "repository_id": id, "project_id": id});
            let mut rule = Rule::default();
            rule.claims.insert(name.to_owned(), pattern.to_owned());
            rule.pin(&token("1"));
            assert_eq!(rule.mismatch(&token("1")), None, "{pattern}");
            assert_eq!(rule.mismatch(&token("2")).is_some(), is_pinned, "{pattern}");
        }
    }

    #[test]
    fn case_is_ignored_where_the_issuer_ignores_it() {
        for (issuer, name, pattern, value, is_accepted) in [
            ("repository", "environment", "release", "Release", true),
            ("project_path", "environment", "release", "Release", false),
            ("repository", "repository_owner", "Acme", "acme", true),
            (
                "project_path",
                "namespace_path",
                "acme/*",
                "Acme/Tools",
                true,
            ),
            (
                "repository",
                "ref",
                "refs/heads/main",
                "refs/heads/Main",
                false,
            ),
            (
                "repository",
                "sub",
                "repo:a/b:environment:live",
                "repo:A/b:environment:Live",
                true,
            ),
            (
                "repository",
                "sub",
                "repo:a/b:*",
                "repo:A/b:environment:Live",
                true,
            ),
            (
                "repository",
                "sub",
                "repo:a/b:ref:main",
                "repo:a/b:ref:Main",
                false,
            ),
            (
                "other",
                "sub",
                "organization:acme:*",
                "organization:Acme:app",
                false,
            ),
        ] {
            let mut rule = Rule::default();
            rule.claims.insert(name.to_owned(), pattern.to_owned());
            let mismatch = rule.mismatch(&json!({issuer: "a/b", name: value}));
            assert_eq!(mismatch, (!is_accepted).then_some(name), "{value}");
        }
    }
}
