//! Creating, changing and deleting branch protection rules.

use std::sync::Arc;

use domain::permissions::authorize_as;
use domain::tokens::{Level, TokenPermission};
use domain::{Action, Repository, Unit};
use github_core::NodeId;
use github_repositories::{apply_protection, requires_reviews};
use review_protection::{Allowlist, BranchEditor, BranchSettings, RuleId};
use serde_json::{Value as Json, json};

use super::input::{find_repository, unsupported};
use super::payload;
use crate::context::Context;
use crate::engine::{Input, Record, Result};
use crate::nodes::not_found;

const REFUSED: &str = "blocksCreations lockAllowsFetchAndMerge lockBranch requiredDeploymentEnvironments \
    requiresDeployments restrictsReviewDismissals reviewDismissalActorIds";

async fn open(cx: &Context, input: Input<'_>) -> Result<(Arc<Repository>, BranchEditor)> {
    let id = input
        .str("repositoryId")
        .unwrap_or(input.text("branchProtectionRuleId"));
    let (key, rule) = match NodeId::parse(id) {
        Some(NodeId::Repository(key)) if input.has("repositoryId") => (key, None),
        Some(NodeId::BranchProtectionRule(key, rule)) if !input.has("repositoryId") => {
            (key, Some(RuleId(rule)))
        }
        _ => return Err(not_found(id)),
    };
    let repository = find_repository(cx, &NodeId::Repository(key).to_string()).await?;
    let needed = (Level::Write, TokenPermission::Administration);
    github_core::Error::require(authorize_as(
        &cx.viewer,
        Action::Administer,
        Some(Unit::Code),
        needed,
        &repository,
    ))?;
    let editor = BranchEditor::of_rule(&cx.state, &cx.viewer, &repository, rule).await?;
    Ok((repository, editor))
}

/// Returns the names of the users, teams and apps with some ids.
async fn people(cx: &Context, repository: &Repository, ids: Option<Vec<&str>>) -> Result<Json> {
    let (forge, mut users, mut teams, mut apps) =
        (&cx.state.forge, Vec::new(), Vec::new(), Vec::new());
    for id in ids.unwrap_or_default() {
        let (list, name) = match NodeId::parse(id) {
            Some(NodeId::User(account) | NodeId::Bot(account)) => {
                cx.node(id).await?;
                (
                    &mut users,
                    forge
                        .accounts
                        .by_id(account, platform_db::ReadPoint::Linearizable)
                        .await?
                        .map(|it| it.name),
                )
            }
            Some(NodeId::Team(_, team)) => (
                &mut teams,
                forge
                    .organizations
                    .team_as(&cx.viewer, team)
                    .await?
                    .filter(|it| it.organization == repository.owner.id)
                    .map(|it| it.settings.name),
            ),
            Some(NodeId::App(app)) => (&mut apps, forge.apps().by_id(app).await?.map(|it| it.slug)),
            _ => return Err(not_found(id)),
        };
        list.push(name.ok_or_else(|| not_found(id))?);
    }
    Ok(json!({ "users": users, "teams": teams, "apps": apps }))
}

#[boxed::future]
pub(super) async fn save(cx: &Context, input: Input<'_>) -> Result<Record> {
    let (repository, mut editor) = open(cx, input).await?;
    if let Some(name) = REFUSED
        .split(' ')
        .find(|name| input.flag(name) || input.list(name).is_some_and(|it| !it.is_empty()))
    {
        return Err(unsupported(name));
    }
    let (old, is_new) = (editor.settings.clone(), input.has("repositoryId"));
    let flag = |name, present| input.bool(name).unwrap_or(present);
    let (pushers, bypassers) = (
        input.short_list("pushActorIds")?,
        input.short_list("bypassPullRequestActorIds")?,
    );
    let keeps_bypassers = bypassers.is_none();
    let (pushers, bypassers) = (
        people(cx, &repository, pushers).await?,
        people(cx, &repository, bypassers).await?,
    );
    // An empty list in a rule requires all contexts.
    let contexts = if old.enable_status_check && old.status_check_contexts.is_empty() {
        json!(["*"])
    } else {
        json!(old.status_check_contexts)
    };
    let checks = json!({
        "strict": flag("requiresStrictStatusChecks", old.block_on_outdated_branch),
        "contexts": input.strings("requiredStatusCheckContexts").map_or(contexts, Json::from),
    });
    let reviews = json!({
        "dismiss_stale_reviews": input.bool("dismissesStaleReviews").or(old.dismiss_stale_approvals.then_some(true)),
        "require_code_owner_reviews": flag("requiresCodeOwnerReviews", old.require_code_owner_approval),
        "require_last_push_approval": flag("requireLastPushApproval", old.require_last_push_approval),
        "required_approving_review_count": input.int("requiredApprovingReviewCount").or((!is_new).then_some(old.required_approvals.into())),
        "bypass_pull_request_allowances": (!keeps_bypassers).then_some(bypassers),
    });
    let settings = json!({
        "required_status_checks": flag("requiresStatusChecks", old.enable_status_check || old.block_on_outdated_branch).then_some(checks),
        "required_pull_request_reviews": flag("requiresApprovingReviews", !is_new && requires_reviews(&old)).then_some(reviews),
        "restrictions": flag("restrictsPushes", old.enable_push_whitelist || old.enable_merge_whitelist).then_some(pushers),
        "enforce_admins": flag("isAdminEnforced", old.block_admin_merge_override),
        "required_linear_history": flag("requiresLinearHistory", old.require_linear_history),
        "required_conversation_resolution": flag("requiresConversationResolution", old.require_resolved_threads),
        "required_signatures": input.bool("requiresCommitSignatures"),
        "allow_force_pushes": flag("allowsForcePushes", old.enable_force_push),
        "allow_deletions": flag("allowsDeletions", old.enable_deletion),
    });
    apply_protection(&mut editor, &settings).await?;
    if !is_new {
        keep_unnamed(&mut editor.settings, old, input);
    }
    set_force_pushers(cx, &repository, &mut editor, input).await?;
    let id = NodeId::BranchProtectionRule(
        repository.key,
        editor.save_rule(input.string("pattern")).await?.id.0,
    );
    Ok(payload(
        "branchProtectionRule",
        crate::git::node(cx, &repository, &id).await?,
    ))
}

/// Applies `bypassForcePushActorIds`. As on GitHub, the list counts unless `allowsForcePushes` admits everyone.
async fn set_force_pushers(
    cx: &Context,
    repository: &Repository,
    editor: &mut BranchEditor,
    input: Input<'_>,
) -> Result<()> {
    let Some(ids) = input.short_list("bypassForcePushActorIds")? else {
        return Ok(());
    };
    let found = people(cx, repository, Some(ids)).await?;
    let names = |list: &str| {
        let all = found[list].as_array().into_iter().flatten();
        Vec::from_iter(all.filter_map(Json::as_str).map(str::to_owned))
    };
    let mut users = names("users");
    users.extend(editor.app_logins(&names("apps")).await?);
    let list = editor
        .resolve(
            &editor.settings.force_pushers,
            Some(users),
            Some(names("teams")),
        )
        .await?;
    let it = &mut editor.settings;
    let admits_all = input
        .bool("allowsForcePushes")
        .unwrap_or(it.enable_force_push && !it.enable_force_push_allowlist);
    it.enable_force_push_allowlist = !admits_all && list != Allowlist::default();
    it.enable_force_push = admits_all || it.enable_force_push_allowlist;
    it.force_pushers = list;
    Ok(())
}

#[boxed::future]
pub(super) async fn delete(cx: &Context, input: Input<'_>) -> Result<Record> {
    open(cx, input).await?.1.delete_rule().await?;
    Ok(Record::new())
}

/// Restores the settings that REST's form replaces although an update does not name them.
fn keep_unnamed(new: &mut BranchSettings, old: BranchSettings, input: Input<'_>) {
    let lacks = |names: &str| names.split(' ').all(|it| input.0[it].is_null());
    new.enable_admin_push = old.enable_admin_push;
    if old.enable_status_check || !old.enable_push {
        new.enable_checked_push = old.enable_checked_push;
    }
    if lacks("requiresApprovingReviews requiresStatusChecks requiredStatusCheckContexts") {
        (new.enable_push, new.block_on_rejected_reviews) =
            (old.enable_push, old.block_on_rejected_reviews);
    }
    if lacks("bypassPullRequestActorIds") {
        (
            new.enable_bypass_allowlist,
            new.bypass_allowlist_needs_checks,
        ) = (
            old.enable_bypass_allowlist,
            old.bypass_allowlist_needs_checks,
        );
    }
    if lacks("restrictsPushes pushActorIds") {
        (new.enable_push_whitelist, new.enable_merge_whitelist) =
            (old.enable_push_whitelist, old.enable_merge_whitelist);
    }
    if lacks("pushActorIds") {
        (new.pushers, new.mergers) = (old.pushers, old.mergers);
    }
}
