//! A rule, described by GitHub's settings.

use domain::protection::BranchProtection;
use github_core::Result;
use github_core::models::{SimpleUser, Team};
use review_protection::{Allowlist, BranchSettings};
use serde_json::{Value, json};

use super::Rule;

pub(super) const ADMINS: &str = "enforce_admins";
pub(super) const SIGNATURES: &str = "required_signatures";
pub(super) const CHECKS: &str = "required_status_checks";
pub(super) const REVIEWS: &str = "required_pull_request_reviews";
pub(super) const RESTRICTIONS: &str = "restrictions";

/// Returns whether the rule asks for reviews, or for a pull request as such.
pub fn requires_reviews(settings: &BranchSettings) -> bool {
    settings.required_approvals > 0
        || settings.block_on_rejected_reviews
        || settings.require_code_owner_approval
        || settings.require_last_push_approval
        || !(settings.enable_push || settings.enable_status_check)
}

/// Returns who may change the branch, if not every writer may.
pub(super) fn restriction(settings: &BranchSettings) -> Option<&Allowlist> {
    let mergers = settings.enable_merge_whitelist.then_some(&settings.mergers);
    settings
        .enable_push_whitelist
        .then_some(&settings.pushers)
        .or(mergers)
}

/// Returns the required contexts. An empty list in a rule requires all.
fn spelled_out(required: Option<&Vec<String>>) -> Vec<String> {
    match required {
        Some(names) if names.is_empty() => vec!["*".to_owned()],
        names => names.cloned().unwrap_or_default(),
    }
}

pub(super) fn contexts(settings: &BranchSettings) -> Vec<String> {
    spelled_out(
        settings
            .enable_status_check
            .then_some(&settings.status_check_contexts),
    )
}

fn check_list(contexts: &[String]) -> Value {
    let checks = contexts
        .iter()
        .map(|name| json!({ "context": name, "app_id": null }));
    json!({ "contexts": contexts, "checks": Vec::from_iter(checks) })
}

/// Describes the part of a branch's rules that every reader may see.
pub(crate) fn summary(rules: Option<&BranchProtection>) -> Value {
    let contexts = spelled_out(rules.and_then(|rules| rules.required_statuses.as_ref()));
    json!({ "enabled": rules.is_some(), "required_status_checks": check_list(&contexts) })
}

impl Rule {
    /// Returns what all of the repository's rules for the branch allow and require.
    pub(super) fn combined(&self) -> BranchSettings {
        self.editor.combined().unwrap_or_default()
    }

    /// Describes the branch's protection. Each part has a route of its own name.
    #[boxed::future]
    pub(super) async fn model(&self) -> Result<Value> {
        let (settings, url) = (&self.combined(), &self.url);
        let mut model = json!({ "url": url });
        for (name, is_enabled) in [
            (ADMINS, settings.block_admin_merge_override),
            (SIGNATURES, settings.require_signed_commits),
            ("required_linear_history", settings.require_linear_history),
            (
                "required_conversation_resolution",
                settings.require_resolved_threads,
            ),
            ("allow_force_pushes", settings.enable_force_push),
            ("allow_deletions", settings.enable_deletion),
            ("block_creations", false),
            ("lock_branch", false),
            ("allow_fork_syncing", false),
        ] {
            model[name]["enabled"] = is_enabled.into();
        }
        if settings.enable_status_check || settings.block_on_outdated_branch {
            model[CHECKS] = self.checks();
        }
        if requires_reviews(settings) {
            model[REVIEWS] = json!({
                "required_approving_review_count": settings.required_approvals,
                "dismiss_stale_reviews": settings.drops_stale_approvals(),
                "require_code_owner_reviews": settings.require_code_owner_approval,
                "require_last_push_approval": settings.require_last_push_approval,
            });
            if settings.enable_bypass_allowlist {
                model[REVIEWS]["bypass_pull_request_allowances"] =
                    self.people(&settings.bypassers).await?;
            }
        }
        if let Some(list) = restriction(settings) {
            model[RESTRICTIONS] = self.people(list).await?;
            for name in ["users", "teams", "apps"] {
                model[RESTRICTIONS][format!("{name}_url")] =
                    format!("{url}/{RESTRICTIONS}/{name}").into();
            }
        }
        for name in [ADMINS, SIGNATURES, REVIEWS, RESTRICTIONS] {
            if let Some(part) = model.get_mut(name) {
                part["url"] = format!("{url}/{name}").into();
            }
        }
        Ok(model)
    }

    pub(super) fn checks(&self) -> Value {
        let (settings, url) = (&self.combined(), &self.url);
        let mut model = check_list(&contexts(settings));
        model["strict"] = settings.block_on_outdated_branch.into();
        model["url"] = format!("{url}/{CHECKS}").into();
        model["contexts_url"] = format!("{url}/{CHECKS}/contexts").into();
        model
    }

    async fn people(&self, list: &Allowlist) -> Result<Value> {
        let Self {
            cx, pulls, repo, ..
        } = self;
        let ids = Vec::from_iter(list.teams.iter().copied());
        let teams = pulls.visible_teams(&cx.viewer, repo, &ids).await?;
        let teams = Team::load_all(cx, &repo.owner, &teams).await?;
        let accounts = pulls.tracker.accounts(list.users.clone()).await?;
        let existing = list
            .users
            .iter()
            .map(|id| accounts.get(*id))
            .filter(|it| list.users.contains(&it.id));
        let (mut users, mut apps, store) = (Vec::new(), Vec::new(), cx.state.forge.apps());
        for account in Vec::from_iter(existing) {
            let filter = domain::apps::InstallationFilter {
                id: Some(account.id),
                ..Default::default()
            };
            if account.is_service_account
                && let Some(row) = store.installation(filter).await?
                && let Some(app) = store.by_id(row.app_id).await?
            {
                apps.push(github_core::models::app(cx, &app).await?);
            } else {
                users.push(SimpleUser::new(&account, &cx.urls));
            }
        }
        Ok(json!({ "users": users, "teams": teams, "apps": apps }))
    }
}
