//! Rulesets: named rules in GitHub's form, of which every matching one applies.
//!
//! A ruleset is stored as a branch rule whose settings are derived from its document. A rule that cannot be enforced is
//! refused, so the document always says what holds.

mod edit;
mod translate;

use domain::repositories::MergeMethod;
use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use self::edit::RulesetEditor;
use crate::pattern::Pattern;
use crate::rule::DEFAULT_BRANCH;
use crate::{Allowlist, BranchRule, Person};

const ALL: &str = "~ALL";

/// A ruleset's document, and the people whom it does not bind.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ruleset {
    /// Its `name`, `target`, `enforcement`, `bypass_actors`, `conditions` and `rules`.
    pub document: Value,
    exempt: Allowlist,
    exempts_deploy_keys: bool,
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

fn texts(list: &Value) -> impl Iterator<Item = &str> {
    items(list).iter().filter_map(Value::as_str)
}

impl BranchRule {
    pub(crate) fn is_active(&self) -> bool {
        self.ruleset
            .as_ref()
            .is_none_or(|it| it.document["enforcement"] != "disabled")
    }
}

impl Ruleset {
    fn parameters(&self, kind: &str) -> Option<&Value> {
        items(&self.document["rules"])
            .iter()
            .find(|it| it["type"] == kind)
            .map(|it| &it["parameters"])
    }

    pub(crate) fn has(&self, kind: &str) -> bool {
        self.parameters(kind).is_some()
    }

    fn patterns(&self, list: &str) -> impl Iterator<Item = &str> {
        texts(&self.document["conditions"]["ref_name"][list])
    }

    fn prefix(&self) -> &'static str {
        if self.is_for_tags() {
            "refs/tags/"
        } else {
            "refs/heads/"
        }
    }

    pub(crate) fn is_for_tags(&self) -> bool {
        self.document["target"] == "tag"
    }

    pub(crate) fn names_default_branch(&self) -> bool {
        self.patterns("include")
            .chain(self.patterns("exclude"))
            .any(|it| it == DEFAULT_BRANCH)
    }

    /// In doubt, such as while there is no default branch, a ref is included and not excluded.
    fn covers(&self, name: &str, default: Option<&str>) -> bool {
        let matches = |text: &str, is_exact: bool| match text {
            ALL => Some(true),
            DEFAULT_BRANCH => default.map(|it| it == name),
            _ => {
                let text = text.strip_prefix(self.prefix())?;
                Pattern::branch(text).ok().map(|it| {
                    if is_exact && matches!(it, Pattern::Name(_)) {
                        text == name
                    } else {
                        it.matches(name)
                    }
                })
            }
        };
        self.patterns("include")
            .any(|it| matches(it, false) != Some(false))
            && !self
                .patterns("exclude")
                .any(|it| matches(it, true) == Some(true))
    }

    pub(crate) fn covers_branch(&self, branch: &str, default: Option<&str>) -> bool {
        !self.is_for_tags() && self.covers(branch, default)
    }

    /// Returns whether it restricts a tag's `creation`, `deletion` or `force_push`, which is any move.
    pub(crate) fn restricts_tag(&self, tag: &str, change: &str) -> bool {
        let is_restricted = self.has(change)
            || change == "force_push" && (self.has("update") || self.has("non_fast_forward"));
        self.is_for_tags() && is_restricted && self.covers(tag, None)
    }

    pub(crate) fn checks_new_branches(&self) -> bool {
        self.parameters("required_status_checks")
            .is_some_and(|it| it["do_not_enforce_on_create"] != true)
    }

    pub(crate) fn exempts(&self, person: &Person) -> bool {
        person.may_write()
            && (self.exempt.includes(person) || self.exempts_deploy_keys && person.is_deploy_key())
    }

    pub(crate) fn allows_method(&self, method: MergeMethod) -> bool {
        let allowed = self
            .parameters("pull_request")
            .map_or(&[][..], |it| items(&it["allowed_merge_methods"]));
        allowed.is_empty() || allowed.iter().any(|it| it == method.as_str())
    }

    /// Describes it for a list.
    pub(crate) fn summary(&self) -> String {
        let names = |list| {
            Vec::from_iter(
                self.patterns(list)
                    .map(|it| it.trim_start_matches(self.prefix())),
            )
            .join(", ")
        };
        let except = Some(names("exclude"))
            .filter(|it| !it.is_empty())
            .map(|it| format!(" except {it}"));
        let rules = Vec::from_iter(
            items(&self.document["rules"])
                .iter()
                .filter_map(|it| it["type"].as_str()),
        );
        format!(
            "{}{} · {}",
            names("include"),
            except.unwrap_or_default(),
            rules.join(" · ").replace('_', " ")
        )
    }
}
