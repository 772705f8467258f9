//! The push check that enforces the rules.

use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Weak};

use async_trait::async_trait;
use frontend_content::short_id;
use frontend_core::AppState;
use git_id::ObjectId;
use git_pack::ReadError;
use git_serve::RefCommand;
use git_services::merge_bases;
use git_store::{CheckError, IncomingPush, PushCheck, PushOrigin, Verdict, View};

use crate::exemptions::Exemptions;
use crate::inspect::{Inspection, Range};
use crate::rule::RepositoryRules;
use crate::store::RuleStore;
use crate::{BranchRule, Person, ProtectionError, Violations};

const NO_DELETION: &str =
    "does not allow you to delete this branch; ask an administrator to change the rule";
const NO_PUSH: &str = "does not allow you to push to this branch; \
     push to another branch and open a pull request";
const NO_FORCE: &str = "does not allow you to force-push; \
     add commits on top of the branch instead of rewriting it";

/// Enforces the rules. The state owns its push checks, so the reference is weak.
#[derive(Debug)]
pub(crate) struct Enforcer(pub(crate) Weak<AppState>);

#[async_trait]
impl PushCheck for Enforcer {
    async fn check(&self, push: &IncomingPush<'_>) -> Result<Vec<Verdict>, CheckError> {
        let mut verdicts = vec![Verdict::Allow; push.updates.len()];
        if push.origin == PushOrigin::Server {
            return Ok(verdicts);
        }
        let state = self.0.upgrade().ok_or("the frontend is shutting down")?;
        let store = RuleStore::new(&state.forge);
        let mut rules = store.rules(push.repository).await?;
        if rules.is_empty() {
            return Ok(verdicts);
        }
        let is_initial = !rules.inherited.branches.is_empty() && is_initial(&state, push).await?;
        if is_initial {
            rules.default_branch = None;
        }
        let review = Review {
            is_initial,
            person: store.person(push.actor, push.repository).await?,
            state,
            rules,
            push,
        };
        for (update, verdict) in push.updates.iter().zip(&mut verdicts) {
            let mut exemptions = Exemptions::default();
            match review.objection(update, &mut exemptions).await? {
                Some(message) => *verdict = Verdict::Deny(message),
                None => exemptions.report(push, update),
            }
        }
        Ok(verdicts)
    }
}

/// Returns whether a push creates the first branches of a repository.
async fn is_initial(state: &AppState, push: &IncomingPush<'_>) -> Result<bool, CheckError> {
    if push.is_preview() {
        return Ok(true);
    }
    if push.updates.iter().any(|update| !update.old.is_null()) {
        return Ok(false);
    }
    let view = View::open(&state.git, push.repository).await?;
    Ok(view.refs().beginning_with("refs/heads/").is_empty())
}

/// One push to a repository that has rules.
struct Review<'a> {
    state: Arc<AppState>,
    rules: RepositoryRules,
    push: &'a IncomingPush<'a>,
    person: Person,
    /// Whether it creates the first branches. No pull request could, so the organisation's rules let
    /// any writer push them, with any files.
    is_initial: bool,
}

impl Review<'_> {
    async fn objection(
        &self,
        update: &RefCommand,
        exemptions: &mut Exemptions,
    ) -> Result<Option<String>, CheckError> {
        if let Some(tag) = update.name.as_tag() {
            let unmet = match (update.old.is_null(), update.new.is_null()) {
                (_, true) => "deletion",
                (true, _) => "creation",
                _ => "force_push",
            };
            for rule in &self.rules.inherited.branches {
                match rule
                    .ruleset
                    .as_ref()
                    .filter(|it| it.restricts_tag(tag, unmet))
                {
                    Some(set) if set.exempts(&self.person) => {
                        exemptions.add(rule.label(), unmet, "bypass_list")
                    }
                    Some(_) => {
                        return Ok(Some(format!(
                            "the {} does not allow you this change of the tag {tag}",
                            rule.label()
                        )));
                    }
                    None => {}
                }
            }
            let rules = self.rules.for_tag(tag);
            for rule in &rules {
                exemptions.add(rule.label(), unmet, "allowlist");
            }
            let refusing = rules.iter().find(|rule| !rule.includes(&self.person));
            return Ok(refusing.map(|rule| {
                let keeper = match rule.is_of_organization() {
                    true => "an owner of the organisation",
                    false => "an administrator of the repository",
                };
                format!(
                    "the {} does not allow you to create, move or delete {tag}; \
                     use another name, or ask {keeper}",
                    rule.label()
                )
            }));
        }
        let Some(branch) = update.name.as_branch() else {
            return Ok(None);
        };
        for rule in self.rules.for_branch(branch) {
            if let Some(reason) = self.branch_objection(rule, update, exemptions).await? {
                if !rule
                    .ruleset
                    .as_ref()
                    .is_some_and(|it| it.exempts(&self.person))
                {
                    return Ok(Some(format!("the {} {reason}", rule.label())));
                }
                exemptions.add(rule.label(), "ruleset", "bypass_list");
            }
        }
        Ok(None)
    }

    async fn branch_objection(
        &self,
        rule: &BranchRule,
        update: &RefCommand,
        exemptions: &mut Exemptions,
    ) -> Result<Option<String>, CheckError> {
        let person = &self.person;
        let mut exempt = |unmet, exemption| exemptions.add(rule.label(), unmet, exemption);
        if update.new.is_null() {
            if rule.enable_push_whitelist || !rule.enable_deletion {
                exempt("deletion", "allowlist");
            }
            return Ok((!rule.may_delete(person)).then(|| NO_DELETION.to_owned()));
        }
        let is_merge = self.push.origin == PushOrigin::Merge;
        let is_first = self.is_initial && rule.is_of_organization();
        let creating = rule
            .ruleset
            .as_ref()
            .filter(|_| update.old.is_null() && !is_first);
        if creating.is_some_and(|it| it.has("creation")) {
            return Ok(Some("does not allow you to create this branch".to_owned()));
        }
        let is_free = creating.is_some_and(|it| !it.checks_new_branches());
        let may_push = is_merge || rule.may_push(person) || is_first || is_free;
        let bypass = if may_push {
            None
        } else {
            self.bypass(rule, update).await?
        };
        let may_push = may_push || bypass.is_some();
        if !may_push && (rule.unprotected_file_patterns.is_empty() || update.old.is_null()) {
            return Ok(Some(NO_PUSH.to_owned()));
        }
        let (is_forced, inspection) = self.inspect(rule, update).await?;
        if is_forced && !rule.may_force_push(person) {
            return Ok(Some(NO_FORCE.to_owned()));
        }
        if !may_push && !inspection.is_unprotected {
            return Ok(Some(NO_PUSH.to_owned()));
        }
        match (is_merge || is_free, rule.may_push(person)) {
            (false, true) if rule.enable_push_whitelist => exempt("pull_request", "allowlist"),
            (false, false) if is_first => exempt("pull_request", "first_push"),
            (false, false) => exempt("pull_request", bypass.unwrap_or("unprotected_files")),
            _ => {}
        }
        if is_forced && (rule.enable_force_push_allowlist || rule.enable_push_whitelist) {
            exempt("force_push", "allowlist");
        }
        self.content_objection(rule, inspection, exemptions).await
    }

    /// Checks the commits and files of an update.
    async fn content_objection(
        &self,
        rule: &BranchRule,
        inspection: Inspection,
        exemptions: &mut Exemptions,
    ) -> Result<Option<String>, CheckError> {
        let mut exempt = |unmet, exemption| exemptions.add(rule.label(), unmet, exemption);
        let is_first = self.is_initial && rule.is_of_organization();
        let may_override = self.push.origin == PushOrigin::Merge && rule.may_override(&self.person);
        let mut violations = match inspection.finish(&self.state, self.push.actor).await {
            Err(ProtectionError::TooManyCommits) if may_override => {
                exempt("commit_limit", "merge");
                return Ok(None);
            }
            Err(error @ ProtectionError::TooManyCommits) => {
                return Ok(Some(format!("checks every commit, and {error}")));
            }
            violations => violations?,
        };
        if (is_first || may_override) && !std::mem::take(&mut violations.protected_files).is_empty()
        {
            exempt(
                "protected_files",
                if is_first { "first_push" } else { "merge" },
            );
        }
        if may_override && violations.unsigned_commit.take().is_some() {
            exempt("signed_commits", "merge");
        }
        if may_override && violations.merge_commit.take().is_some() {
            exempt("linear_history", "merge");
        }
        Ok(describe(&violations))
    }

    /// Returns the exemption by which the pusher needs no pull request for this commit.
    async fn bypass(
        &self,
        rule: &BranchRule,
        update: &RefCommand,
    ) -> Result<Option<&'static str>, CheckError> {
        let Some((exemption, needs_checks)) = rule.push_exemption(&self.person) else {
            return Ok(None);
        };
        if !needs_checks {
            return Ok(Some(exemption));
        }
        let statuses = self
            .state
            .forge
            .statuses
            .latest(self.push.repository.key, &update.new)
            .await?;
        let checks = rule.required_checks(&statuses);
        let have_passed = !checks.is_empty()
            && checks
                .iter()
                .all(|it| it.state.is_some_and(|state| state.has_passed()));
        Ok(have_passed.then_some(exemption))
    }

    /// Returns whether an update rewrites history, and what it contains.
    async fn inspect(
        &self,
        rule: &BranchRule,
        update: &RefCommand,
    ) -> Result<(bool, Inspection), CheckError> {
        let (old, new, settings) = (update.old, update.new, rule.settings.clone());
        let mut known = match old.is_null() {
            true => self.accepted_tips(rule).await?,
            false => vec![old],
        };
        let objects = self.push.objects().await?;
        let read = tokio::task::spawn_blocking(move || {
            let cancel = AtomicBool::new(false);
            // A client may name an old value that the branch never had.
            known.retain(|id| matches!(objects.commit(id), Ok(Some(_))));
            let bases = match known.first() {
                Some(tip) => merge_bases(&objects, tip, &new, &cancel)?,
                None => Vec::new(),
            };
            let is_forced = !old.is_null() && !bases.contains(&old);
            let start = if old.is_null() { &bases } else { &known };
            let start = start.first().copied();
            let range = Range { known, start, new };
            let inspection = Inspection::read(&objects, &settings, range, &cancel)?;
            Ok::<_, ReadError>((is_forced, inspection))
        });
        Ok(read.await??)
    }

    /// Returns the commits that a new branch may build on unchecked: the tip of the default branch,
    /// then those of the branches under the same rule.
    async fn accepted_tips(&self, rule: &BranchRule) -> Result<Vec<ObjectId>, CheckError> {
        if self.is_initial {
            return Ok(Vec::new());
        }
        let view = View::open(&self.state.git, self.push.repository).await?;
        let siblings = view.refs().refs().iter().filter(|entry| {
            let branch = entry.name.as_branch();
            let found = branch.map(|branch| self.rules.for_branch(branch));
            found.is_some_and(|found| found.iter().any(|it| it.id == rule.id))
        });
        let default = view.refs().head_id().into_iter();
        Ok(default.chain(siblings.map(|entry| entry.id)).collect())
    }
}

fn describe(violations: &Violations) -> Option<String> {
    if let Some(commit) = &violations.unsigned_commit {
        return Some(format!(
            "requires signed commits, and {} has no verified signature; sign it with a key of the \
             account that has the committer's address",
            short_id(commit)
        ));
    }
    if let Some(commit) = &violations.merge_commit {
        return Some(format!(
            "requires a linear history, and {} is a merge commit; rebase instead of merging",
            short_id(commit)
        ));
    }
    let files = violations.protected_files.join(", ");
    (!files.is_empty()).then(|| {
        format!(
            "protects {files}; leave that unchanged, or ask an administrator to merge the change"
        )
    })
}
