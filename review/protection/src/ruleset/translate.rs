//! Checks a ruleset's conditions and rules, and derives the settings that enforce them.

use std::collections::HashSet;

use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::{ALL, Ruleset};
use crate::limits::LIST_ITEMS;
use crate::pattern::Pattern;
use crate::rule::DEFAULT_BRANCH;
use crate::selection::Selection;
use crate::{BranchSettings, ProtectionError};

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Names {
    include: Vec<String>,
    exclude: Vec<String>,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Conditions {
    ref_name: Names,
    repository_name: Option<Names>,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct PullRequest {
    dismiss_stale_reviews_on_push: bool,
    require_code_owner_review: bool,
    require_last_push_approval: bool,
    required_approving_review_count: u32,
    required_review_thread_resolution: bool,
    allowed_merge_methods: Vec<String>,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Checks {
    required_status_checks: Vec<Check>,
    strict_required_status_checks_policy: bool,
    do_not_enforce_on_create: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Check {
    context: String,
}

/// The queue tests and merges each entry alone, so the settings of groups are not read.
#[derive(Deserialize)]
struct Queue {
    check_response_timeout_minutes: u32,
    max_entries_to_build: u32,
    merge_method: String,
}

/// Drops the options that are off. Clients send those that this server lacks too.
fn without_unset(value: &Value) -> Value {
    match value {
        Value::Null => json!({}),
        Value::Array(items) => items.iter().map(without_unset).collect(),
        Value::Object(fields) => {
            let is_set = |it: &Value| ![json!({}), json!(false), json!(0), json!([])].contains(it);
            fields
                .iter()
                .map(|(name, value)| (name, without_unset(value)))
                .filter(|it| is_set(&it.1))
                .collect()
        }
        other => other.clone(),
    }
}

pub(super) fn read<T: DeserializeOwned>(
    field: &'static str,
    value: &Value,
) -> Result<T, ProtectionError> {
    serde_json::from_value(without_unset(value)).map_err(|error| {
        ProtectionError::invalid(
            field,
            error
                .to_string()
                .replace("unknown field", "this server cannot enforce"),
        )
    })
}

impl Ruleset {
    pub(super) fn read_conditions(
        &self,
        selection: Option<&mut Selection>,
    ) -> Result<(), ProtectionError> {
        let invalid = |message: String| ProtectionError::invalid("conditions", message);
        let mut given = self.document["conditions"].clone();
        // Only an owner may ever rename a repository out of a rule.
        given
            .get_mut("repository_name")
            .and_then(Value::as_object_mut)
            .map(|it| it.remove("protected"));
        let Conditions {
            ref_name,
            repository_name,
        } = read("conditions", &given)?;
        let patterns = [ref_name.include, ref_name.exclude].concat();
        if patterns.len() > LIST_ITEMS {
            return Err(invalid(format!(
                "at most {LIST_ITEMS} patterns are allowed"
            )));
        }
        for text in patterns
            .iter()
            .filter(|it| *it != ALL && (*it != DEFAULT_BRANCH || self.is_for_tags()))
        {
            let name = text
                .strip_prefix(self.prefix())
                .ok_or_else(|| format!("{text:.100} must begin with {}", self.prefix()));
            name.and_then(Pattern::branch).map_err(invalid)?;
        }
        let expand =
            |names: Vec<String>| Some(names.iter().map(|it| it.replace(ALL, "*")).collect());
        match (selection, repository_name) {
            (Some(selection), Some(names)) => {
                selection.change(expand(names.include), expand(names.exclude))
            }
            (None, None) => Ok(()),
            _ => Err(invalid(
                "a ruleset of an organisation needs `repository_name`, and no other may have it"
                    .to_owned(),
            )),
        }
    }

    pub(super) fn settings(&self) -> Result<BranchSettings, ProtectionError> {
        let invalid = |message: &str| Err(ProtectionError::invalid("rules", message));
        let mut it = BranchSettings {
            enable_push: true,
            enable_force_push: true,
            enable_deletion: true,
            ignore_stale_approvals: false,
            status_check_job_names: true,
            ..BranchSettings::default()
        };
        let mut seen = HashSet::new();
        for rule in read::<Vec<Value>>("rules", &self.document["rules"])? {
            let (kind, parameters) = (
                rule["type"].as_str().unwrap_or_default(),
                &rule["parameters"],
            );
            match kind {
                _ if !seen.insert(kind.to_owned()) => {
                    return invalid("give each type of rule once");
                }
                "creation" => {}
                "deletion" => it.enable_deletion = false,
                "non_fast_forward" => it.enable_force_push = false,
                "update" => (it.enable_push, it.enable_merge_whitelist) = (false, true),
                _ if self.is_for_tags() => {
                    return invalid(&format!("this server cannot enforce `{kind:.100}` on tags"));
                }
                "required_linear_history" => it.require_linear_history = true,
                "required_signatures" => it.require_signed_commits = true,
                "pull_request" => require_pull_request(&mut it, parameters)?,
                "required_status_checks" => {
                    let given: Checks = read("rules", parameters)?;
                    it.status_check_contexts = given
                        .required_status_checks
                        .into_iter()
                        .map(|it| it.context)
                        .collect();
                    if it
                        .status_check_contexts
                        .iter()
                        .all(|it| it.trim().is_empty())
                    {
                        return invalid("name at least one required check");
                    }
                    (
                        it.enable_push,
                        it.enable_status_check,
                        it.enable_checked_push,
                    ) = (false, true, true);
                    it.block_on_outdated_branch = given.strict_required_status_checks_policy;
                }
                "merge_queue" => {
                    let given: Queue = read("rules", parameters)?;
                    (it.enable_push, it.enable_merge_queue) = (false, true);
                    it.merge_queue_method = given.merge_method.to_ascii_lowercase();
                    it.merge_queue_builds = given.max_entries_to_build;
                    it.merge_queue_timeout_minutes = given.check_response_timeout_minutes;
                }
                _ => return invalid(&format!("this server cannot enforce `{kind:.100}`")),
            }
        }
        it.enable_checked_push &= !seen.contains("update");
        Ok(it)
    }
}

fn require_pull_request(
    it: &mut BranchSettings,
    parameters: &Value,
) -> Result<(), ProtectionError> {
    let given: PullRequest = read("rules", parameters)?;
    if given
        .allowed_merge_methods
        .iter()
        .any(|it| !["merge", "squash", "rebase"].contains(&it.as_str()))
    {
        return Err(ProtectionError::invalid(
            "rules",
            "a merge method is merge, squash or rebase",
        ));
    }
    (it.enable_push, it.block_on_rejected_reviews) = (false, true);
    it.dismiss_stale_approvals = given.dismiss_stale_reviews_on_push;
    it.require_code_owner_approval = given.require_code_owner_review;
    it.require_last_push_approval = given.require_last_push_approval;
    it.required_approvals = given.required_approving_review_count;
    it.require_resolved_threads = given.required_review_thread_resolution;
    Ok(())
}
