//! Branch protection rules, which only a repository's administrators see.

use std::collections::BTreeSet;

use domain::permissions::authorize_as;
use domain::tokens::{Level, TokenPermission};
use domain::{Access, Action, Unit};
use github_core::NodeId;
use review_protection::{BranchRule, BranchSettings, EffectiveRules};

use super::batch::{Repo, RepositoryObject};
use crate::context::Context;
use crate::engine::Record;
use crate::engine::{Field, Result, Value};
use crate::links::Link;

/// The combined effect of one or more rules, under the id and pattern of the principal one.
struct RuleNode(EffectiveRules);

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
            .filter(|it| !it.is_ruleset())
            .collect()),
        false => Ok(Vec::new()),
    }
}

pub(super) async fn list(repo: &Repo, field: &Field<'_>) -> Result<Value> {
    let rules = visible_rules(field.cx, repo).await?;
    let nodes = rules
        .into_iter()
        .map(|rule| RuleNode(rule.into()).into_value(repo));
    Ok(field.paging()?.all(nodes.collect()).into())
}

pub(super) async fn node(cx: &Context, repo: &Repo, id: i64) -> Result<Value> {
    let found = visible_rules(cx, repo)
        .await?
        .into_iter()
        .find(|rule| rule.id.0 == id);
    Ok(found
        .map(|rule| RuleNode(rule.into()).into_value(repo))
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
        .into_iter()
        .map(|it| (!it.is_empty()).then(|| RuleNode(it).into_value(repo)));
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
    let describe = |rules: &EffectiveRules| {
        let it = rules.combined()?;
        let record = Record::new()
            .with("pattern", &rules.principal()?.pattern)
            .with("allowsDeletions", it.enable_deletion)
            .with("allowsForcePushes", it.enable_force_push)
            .with(
                "requiresConversationResolution",
                it.require_resolved_threads,
            )
            .with("requiresLinearHistory", it.require_linear_history)
            .with("requiresSignatures", it.require_signed_commits)
            .with("requiredApprovingReviewCount", it.required_approvals)
            .with("requiredStatusCheckContexts", Value::list(contexts(&it)))
            .with("requiresCodeOwnerReviews", it.require_code_owner_approval)
            .with(
                "viewerCanPush",
                rules.iter().all(|it| it.may_merge(&person)),
            );
        Some(record)
    };
    Ok(all.iter().map(|it| describe(it).into()).collect())
}

fn contexts(settings: &BranchSettings) -> BTreeSet<&String> {
    let all = settings.status_check_contexts.iter();
    all.filter(|_| settings.enable_status_check).collect()
}

impl RepositoryObject for RuleNode {
    fn type_name(&self) -> &'static str {
        "BranchProtectionRule"
    }

    fn get(&self, repo: &Repo, field: &Field<'_>) -> Option<Value> {
        let (rule, it) = (self.0.principal()?, self.0.combined()?);
        Some(match field.name {
            "id" => NodeId::BranchProtectionRule(repo.key, rule.id.0).into(),
            "databaseId" => rule.id.0.into(),
            "pattern" => rule.pattern.as_str().into(),
            "allowsDeletions" => it.enable_deletion.into(),
            "allowsForcePushes" => (it.enable_force_push && !it.enable_force_push_allowlist).into(),
            "dismissesStaleReviews" => it.drops_stale_approvals().into(),
            "isAdminEnforced" => it.block_admin_merge_override.into(),
            "requireLastPushApproval" => it.require_last_push_approval.into(),
            "requiredApprovingReviewCount" => it.required_approvals.into(),
            "requiredStatusCheckContexts" => Value::list(contexts(&it)),
            "requiresApprovingReviews" => {
                (it.required_approvals > 0 || it.block_on_rejected_reviews).into()
            }
            "requiresCodeOwnerReviews" => it.require_code_owner_approval.into(),
            "requiresCommitSignatures" => it.require_signed_commits.into(),
            "requiresConversationResolution" => it.require_resolved_threads.into(),
            "requiresLinearHistory" => it.require_linear_history.into(),
            "requiresStatusChecks" => {
                (it.enable_status_check || it.block_on_outdated_branch).into()
            }
            "requiresStrictStatusChecks" => it.block_on_outdated_branch.into(),
            "requiredStatusChecks" => Value::list(
                contexts(&it)
                    .into_iter()
                    .map(|name| Record::new().with("context", name)),
            ),
            "pushAllowances" => allowances(field, it.enable_push_whitelist, &it.pushers),
            "bypassPullRequestAllowances" => {
                allowances(field, it.enable_bypass_allowlist, &it.bypassers)
            }
            "bypassForcePushAllowances" => {
                allowances(field, it.enable_force_push_allowlist, &it.force_pushers)
            }
            "restrictsPushes" => (it.enable_push_whitelist || it.enable_merge_whitelist).into(),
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
