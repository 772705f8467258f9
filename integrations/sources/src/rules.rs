//! The names of a repository's rules, for the report of an import.

use crate::error::{Result, SourceError};
use crate::json::Fields;
use crate::paging::{Endpoint, Paging};
use crate::{Service, Source};

/// The fields of GitLab's push rule that restrict nothing.
const PUSH_RULE_METADATA: [&str; 3] = ["id", "project_id", "created_at"];

/// A kind of rule that a service has.
#[derive(Clone, Copy, Debug)]
pub struct RuleKind {
    /// Its name, such as `protected branch`.
    pub name: &'static str,
    /// The path and query of its list below a repository.
    path: &'static str,
    /// The fields that name an item. Without any, the response is one object of settings.
    fields: &'static [&'static str],
}

impl Source {
    /// Returns the kinds of rules that its service has.
    pub fn rule_kinds(&self) -> Vec<RuleKind> {
        let kind = |name, path, fields: &'static [&'static str]| RuleKind { name, path, fields };
        match self.service() {
            Service::GitHub => vec![
                kind(
                    "protected branch",
                    "branches?per_page=100&protected=true",
                    &["/name"],
                ),
                kind(
                    "ruleset",
                    "rulesets?per_page=100&includes_parents=true",
                    &["/name"],
                ),
            ],
            Service::GitLab => vec![
                kind(
                    "protected branch",
                    "protected_branches?per_page=100",
                    &["/name"],
                ),
                kind("protected tag", "protected_tags?per_page=100", &["/name"]),
                kind("approval rule", "approval_rules?per_page=100", &["/name"]),
                kind("push rule", "push_rule", &[]),
            ],
            Service::Gitea => vec![
                kind(
                    "protected branch",
                    "branch_protections?limit=100",
                    &["/rule_name"],
                ),
                kind(
                    "protected tag",
                    "tag_protections?limit=100",
                    &["/name_pattern"],
                ),
            ],
            Service::Bitbucket => vec![kind(
                "branch restriction",
                "branch-restrictions?pagelen=50",
                &["/kind", "/pattern", "/branch_type"],
            )],
        }
    }

    /// Returns the names of the repository's rules of one kind. A release or plan that lacks the kind has none.
    #[boxed::future]
    pub async fn rule_names(&self, kind: RuleKind) -> Result<Vec<String>> {
        let url = format!("{}/{}", self.base(), kind.path);
        let found = match kind.fields {
            [] => self.client.get(&url).await.map(|it| vec![it.0]),
            _ => Endpoint(url, Paging::Links).all(&self.client).await,
        };
        let items = match found {
            Err(SourceError::NotFound(_)) => Vec::new(),
            found => found?,
        };
        let mut names = Vec::new();
        for item in &items {
            if kind.fields.is_empty() {
                let settings = item.as_object().into_iter().flatten();
                let used = settings.filter(|(name, value)| {
                    !PUSH_RULE_METADATA.contains(&name.as_str())
                        && (value.flag("") || value.count("") > 0 || !value.word("").is_empty())
                });
                names.extend(used.map(|it| it.0.clone()));
            } else {
                let words = kind.fields.iter().map(|it| item.text(it));
                names.push(Vec::from_iter(words.filter(|it| !it.is_empty())).join(" "));
            }
        }
        Ok(names)
    }
}
