//! GitHub's settings, applied to a rule. Settings that GitHub lacks keep their values.
//!
//! Requiring statuses or reviews turns direct pushes off, except those that GitHub allows too.

use std::collections::HashSet;

use github_core::{Error, Nulls, Result, Unsupported};
use review_protection::{Allowlist, BranchEditor, BranchSettings};
use serde::Deserialize;

use super::model::{ADMINS, CHECKS, RESTRICTIONS, REVIEWS, requires_reviews};

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Protection {
    required_status_checks: Option<Checks>,
    required_pull_request_reviews: Option<Reviews>,
    restrictions: Option<People>,
    enforce_admins: Option<bool>,
    required_linear_history: bool,
    required_conversation_resolution: bool,
    required_signatures: Option<bool>,
    allow_force_pushes: bool,
    allow_deletions: bool,
    block_creations: Unsupported,
    lock_branch: Unsupported,
    allow_fork_syncing: Unsupported,
}

impl Protection {
    /// Requires each main part, if only as null, so that a partial request removes no requirement.
    pub(super) fn check_complete(&self, nulls: &Nulls) -> Result<()> {
        for (name, is_set) in [
            (CHECKS, self.required_status_checks.is_some()),
            (REVIEWS, self.required_pull_request_reviews.is_some()),
            (RESTRICTIONS, self.restrictions.is_some()),
            (ADMINS, self.enforce_admins.is_some()),
        ] {
            if !is_set && !nulls.contains(name) {
                return Err(Error::missing_field("ProtectedBranch", name));
            }
        }
        Ok(())
    }

    pub(super) async fn apply(self, editor: &mut BranchEditor) -> Result<()> {
        let settings = &mut editor.settings;
        settings.block_admin_merge_override = self
            .enforce_admins
            .unwrap_or(settings.block_admin_merge_override);
        settings.enable_admin_push = true;
        settings.require_linear_history = self.required_linear_history;
        settings.require_resolved_threads = self.required_conversation_resolution;
        settings.require_signed_commits = self
            .required_signatures
            .unwrap_or(settings.require_signed_commits);
        settings.enable_force_push = self.allow_force_pushes;
        settings.enable_deletion = self.allow_deletions;
        let before = settings.clone();
        remove_checks(settings);
        remove_reviews(settings);
        self.required_status_checks
            .unwrap_or_default()
            .apply(settings)?;
        choose_job_matching(settings, &before);
        if let Some(reviews) = self.required_pull_request_reviews {
            reviews.apply(editor).await?;
        }
        let list = match self.restrictions {
            Some(people) => Some(people.resolve(editor, &editor.settings.mergers).await?),
            None => None,
        };
        restrict(&mut editor.settings, list);
        Ok(())
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct People {
    users: Vec<String>,
    teams: Vec<String>,
    apps: Vec<String>,
}

impl People {
    async fn resolve(mut self, editor: &BranchEditor, present: &Allowlist) -> Result<Allowlist> {
        self.users.extend(editor.app_logins(&self.apps).await?);
        Ok(editor
            .resolve(present, Some(self.users), Some(self.teams))
            .await?)
    }

    fn is_empty(&self) -> bool {
        self.users.is_empty() && self.teams.is_empty() && self.apps.is_empty()
    }
}

/// Sets who may push and merge; `None` allows every writer.
pub(super) fn restrict(settings: &mut BranchSettings, list: Option<Allowlist>) {
    settings.enable_push_whitelist = list.is_some();
    settings.enable_merge_whitelist = list.is_some();
    settings.pushers = list.unwrap_or_default();
    settings.mergers = settings.pushers.clone();
}

#[derive(Default, Deserialize)]
pub(super) struct Checks {
    strict: Option<bool>,
    contexts: Option<Vec<String>>,
    checks: Option<Vec<Check>>,
}

#[derive(Deserialize)]
struct Check {
    context: String,
    /// Only -1, which stands for any source, can be enforced.
    app_id: Option<i64>,
}

impl Checks {
    pub(super) fn apply(self, settings: &mut BranchSettings) -> Result<()> {
        settings.block_on_outdated_branch =
            self.strict.unwrap_or(settings.block_on_outdated_branch);
        if self
            .checks
            .iter()
            .flatten()
            .any(|check| check.app_id.is_some_and(|id| id != -1))
        {
            return Err(Error::unsupported("app_id"));
        }
        if self.contexts.is_some() || self.checks.is_some() {
            let mut names = self.contexts.unwrap_or_default();
            names.extend(self.checks.into_iter().flatten().map(|check| check.context));
            set_contexts(settings, names);
        }
        Ok(())
    }
}

/// Replaces the required contexts. As on GitHub, they also bind the bypass list.
pub(super) fn set_contexts(settings: &mut BranchSettings, names: Vec<String>) {
    let before = settings.clone();
    replace_contexts(settings, names);
    choose_job_matching(settings, &before);
    let is_first = settings.enable_status_check && !before.enable_status_check;
    settings.bypass_allowlist_needs_checks |= is_first;
    settings.enable_checked_push |= is_first;
}

/// Lets the names of CI jobs match, unless a job could then pass a check that was required before.
fn choose_job_matching(settings: &mut BranchSettings, before: &BranchSettings) {
    let (old, new) = (
        &before.status_check_contexts,
        &settings.status_check_contexts,
    );
    let keeps_any = before.enable_status_check
        && old
            .iter()
            .any(|name| new.iter().any(|it| it.trim() == name.as_str()));
    settings.status_check_job_names =
        before.status_check_job_names || (settings.enable_status_check && !keeps_any);
}

fn replace_contexts(settings: &mut BranchSettings, mut names: Vec<String>) {
    let (had_reviews, mut seen) = (requires_reviews(settings), HashSet::new());
    names.retain(|name| !name.trim().is_empty() && seen.insert(name.clone()));
    if settings.enable_status_check == names.is_empty() {
        settings.enable_push = names.is_empty() && (settings.enable_push || !had_reviews);
    }
    settings.enable_status_check = !names.is_empty();
    settings.status_check_contexts = names;
    // A rule that only turned pushes off must still do so once the checks are removed again.
    settings.block_on_rejected_reviews |= had_reviews && !requires_reviews(settings);
}

pub(super) fn remove_checks(settings: &mut BranchSettings) {
    settings.block_on_outdated_branch = false;
    replace_contexts(settings, Vec::new());
}

#[derive(Deserialize)]
pub(super) struct Reviews {
    dismiss_stale_reviews: Option<bool>,
    require_code_owner_reviews: Option<bool>,
    require_last_push_approval: Option<bool>,
    required_approving_review_count: Option<u32>,
    dismissal_restrictions: Option<People>,
    bypass_pull_request_allowances: Option<People>,
}

impl Reviews {
    pub(super) async fn apply(self, editor: &mut BranchEditor) -> Result<()> {
        if self
            .dismissal_restrictions
            .is_some_and(|people| !people.is_empty())
        {
            return Err(Error::unsupported("dismissal_restrictions"));
        }
        if let Some(people) = self.bypass_pull_request_allowances {
            editor.settings.bypass_allowlist_pushes = true;
            editor.settings.bypass_allowlist_needs_checks = true;
            editor.settings.enable_bypass_allowlist = !people.is_empty();
            let list = people.resolve(editor, &editor.settings.bypassers).await?;
            editor.settings.bypassers = list;
        }
        let settings = &mut editor.settings;
        if !requires_reviews(settings) {
            settings.required_approvals = 1;
        }
        (settings.enable_push, settings.block_on_rejected_reviews) = (false, true);
        settings.required_approvals = self
            .required_approving_review_count
            .unwrap_or(settings.required_approvals);
        settings.ignore_stale_approvals &= self.dismiss_stale_reviews != Some(false);
        for (setting, value) in [
            (
                &mut settings.dismiss_stale_approvals,
                self.dismiss_stale_reviews,
            ),
            (
                &mut settings.require_code_owner_approval,
                self.require_code_owner_reviews,
            ),
            (
                &mut settings.require_last_push_approval,
                self.require_last_push_approval,
            ),
        ] {
            *setting = value.unwrap_or(*setting);
        }
        Ok(())
    }
}

pub(super) fn remove_reviews(settings: &mut BranchSettings) {
    settings.required_approvals = 0;
    settings.block_on_rejected_reviews = false;
    settings.dismiss_stale_approvals = false;
    settings.require_code_owner_approval = false;
    settings.require_last_push_approval = false;
    settings.enable_bypass_allowlist = false;
    settings.enable_push |= !settings.enable_status_check;
}
