//! Branch protection rules, which only a repository's administrators see.

use std::collections::BTreeSet;

use domain::permissions::authorize_as;
use domain::tokens::{Level, TokenPermission};
use domain::{Access, Action, Unit};
use github_core::NodeId;
use review_protection::{BranchRule, BranchSettings};

use super::batch::{Repo, RepositoryObject};
use crate::context::Context;
use crate::engine::Record;
use crate::engine::{Field, Result, Value};
use crate::links::Link;

/// The combined effect of one or more rules, under the id and pattern of the last.
struct RuleNode(Vec<BranchRule>);

fn may_read(cx: &Context, repo: &Repo) -> bool {
    let needed = (Level::Read, TokenPermission::Administration);
    authorize_as(
        &cx.viewer,
        Action::Administer,
        Some(Unit::Code),
        needed,
        repo,
    ) == Access::Granted
}

async fn visible_rules(cx: &Context, repo: &Repo) -> Result<Vec<BranchRule>> {
    match may_read(cx, repo) {
        true => Ok(cx
            .merger
            .protection
            .all_branch_rules(repo)
            .await?
            .into_iter()
            .filter(|it| it.ruleset.is_none())
            .collect()),
        false => Ok(Vec::new()),
    }
}

pub(super) async fn list(repo: &Repo, field: &Field<'_>) -> Result<Value> {
    let rules = visible_rules(field.cx, repo).await?;
    let nodes = rules
        .into_iter()
        .map(|rule| RuleNode(vec![rule]).into_value(repo));
    Ok(field.paging()?.all(nodes.collect()).into())
}

pub(super) async fn node(cx: &Context, repo: &Repo, id: i64) -> Result<Value> {
    let found = visible_rules(cx, repo)
        .await?
        .into_iter()
        .find(|rule| rule.id.0 == id);
    Ok(found
        .map(|rule| RuleNode(vec![rule]).into_value(repo))
        .into())
}

pub(super) async fn of_branches(
    cx: &Context,
    repo: &Repo,
    branches: &[&str],
) -> Result<Vec<Value>> {
    if !may_read(cx, repo) {
        return Ok(vec![Value::Null; branches.len()]);
    }
    cx.budget.load(branches.len())?;
    let rules = cx
        .merger
        .protection
        .rules_of_branches(repo, branches)
        .await?;
    let nodes = rules
        .iter()
        .map(|it| (!it.is_empty()).then(|| RuleNode(it.to_vec()).into_value(repo)));
    Ok(nodes.map(Value::from).collect())
}

/// Resolves `refUpdateRule`: the requirements that a pull request shows to every reader.
pub(super) async fn update_rules(
    cx: &Context,
    repo: &Repo,
    branches: &[&str],
) -> Result<Vec<Value>> {
    cx.budget.load(branches.len())?;
    let person = cx.merger.protection.person(&cx.viewer, repo).await?;
    let all = cx
        .merger
        .protection
        .rules_of_branches(repo, branches)
        .await?;
    let describe = |rules: &[BranchRule]| {
        let contexts = rules
            .iter()
            .filter(|it| it.enable_status_check)
            .flat_map(|it| &it.status_check_contexts);
        let any = |test: fn(&BranchRule) -> bool| rules.iter().any(test);
        Record::new()
            .with("pattern", rules.last().map(|it| &it.pattern))
            .with("allowsDeletions", !any(|it| !it.enable_deletion))
            .with("allowsForcePushes", !any(|it| !it.enable_force_push))
            .with(
                "requiresConversationResolution",
                any(|it| it.require_resolved_threads),
            )
            .with("requiresLinearHistory", any(|it| it.require_linear_history))
            .with("requiresSignatures", any(|it| it.require_signed_commits))
            .with(
                "requiredApprovingReviewCount",
                rules.iter().map(|it| it.required_approvals).max(),
            )
            .with(
                "requiredStatusCheckContexts",
                Value::list(BTreeSet::from_iter(contexts)),
            )
            .with(
                "requiresCodeOwnerReviews",
                rules.iter().any(|it| it.require_code_owner_approval),
            )
            .with(
                "viewerCanPush",
                rules.iter().all(|it| it.may_merge(&person)),
            )
    };
    Ok(all
        .iter()
        .map(|it| (!it.is_empty()).then(|| describe(it)).into())
        .collect())
}

impl RepositoryObject for RuleNode {
    fn type_name(&self) -> &'static str {
        "BranchProtectionRule"
    }

    fn get(&self, repo: &Repo, field: &Field<'_>) -> Option<Value> {
        let (rules, last) = (&self.0, self.0.last()?);
        let any = |test: fn(&BranchSettings) -> bool| {
            Value::from(rules.iter().any(|it| test(&it.settings)))
        };
        Some(match field.name {
            "id" => NodeId::BranchProtectionRule(repo.key, last.id.0).into(),
            "databaseId" => last.id.0.into(),
            "pattern" => last.pattern.as_str().into(),
            "allowsDeletions" => rules.iter().all(|it| it.enable_deletion).into(),
            "allowsForcePushes" => rules.iter().all(|it| it.enable_force_push).into(),
            "dismissesStaleReviews" => any(|it| it.dismiss_stale_approvals),
            "isAdminEnforced" => any(|it| it.block_admin_merge_override),
            "requireLastPushApproval" => any(|it| it.require_last_push_approval),
            "requiredApprovingReviewCount" => {
                rules.iter().map(|it| it.required_approvals).max().into()
            }
            "requiredStatusCheckContexts" => {
                let enabled = rules.iter().filter(|it| it.enable_status_check);
                Value::list(BTreeSet::from_iter(
                    enabled.flat_map(|it| &it.status_check_contexts),
                ))
            }
            "requiresApprovingReviews" => {
                any(|it| it.required_approvals > 0 || it.block_on_rejected_reviews)
            }
            "requiresCodeOwnerReviews" => any(|it| it.require_code_owner_approval),
            "requiresCommitSignatures" => any(|it| it.require_signed_commits),
            "requiresConversationResolution" => any(|it| it.require_resolved_threads),
            "requiresLinearHistory" => any(|it| it.require_linear_history),
            "requiresStatusChecks" => {
                any(|it| it.enable_status_check || it.block_on_outdated_branch)
            }
            "requiresStrictStatusChecks" => any(|it| it.block_on_outdated_branch),
            "requiredStatusChecks" => Value::list(
                rules
                    .iter()
                    .filter(|it| it.enable_status_check)
                    .flat_map(|it| &it.status_check_contexts)
                    .map(|it| Record::new().with("context", it)),
            ),
            "pushAllowances" => allowances(field, last.enable_push_whitelist, &last.pushers),
            "bypassPullRequestAllowances" => {
                allowances(field, last.enable_bypass_allowlist, &last.bypassers)
            }
            "bypassForcePushAllowances" => {
                allowances(field, last.enable_force_push_allowlist, &last.force_pushers)
            }
            "restrictsPushes" => any(|it| it.enable_push_whitelist || it.enable_merge_whitelist),
            _ => return None,
        })
    }
}

fn allowances(field: &Field<'_>, is_on: bool, list: &review_protection::Allowlist) -> Value {
    let actors = list
        .users
        .iter()
        .map(|it| Value::Link(Link::User, it.0))
        .chain(list.teams.iter().map(|it| Value::Link(Link::Team, it.0)));
    field
        .paging()
        .map(|it| {
            it.all(
                actors
                    .filter(|_| is_on)
                    .map(|actor| Record::new().with("actor", actor).into())
                    .collect(),
            )
        })
        .into()
}
