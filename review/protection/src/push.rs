//! The push check, which turns the evaluations of rulesets into verdicts and audit events.

use std::collections::BTreeSet;
use std::sync::{Arc, Weak};

use async_trait::async_trait;
use frontend_core::AppState;
use git_id::{ObjectId, RefName};
use git_pack::Objects;
use git_serve::{RefCommand, RefSnapshot};
use git_store::{
    CheckError, IncomingPush, NewCommits, PushCheck, PushOrigin, Verdict, View, is_checked_ref,
};
use tokio::sync::OnceCell;

use crate::store::{Purpose, RuleStore};
use crate::suites::Recorder;
use crate::{Attempt, Evaluation, Evaluator, History, Ruleset, Target};

/// Enforces the rules. The state owns its push checks, so the reference is weak.
#[derive(Debug)]
pub(crate) struct Enforcer(pub(crate) Weak<AppState>);

#[async_trait]
impl PushCheck for Enforcer {
    async fn check(&self, push: &IncomingPush<'_>) -> Result<Vec<Verdict>, CheckError> {
        let mut verdicts = vec![Verdict::Allow; push.updates.len()];
        let is_server = push.origin == PushOrigin::Server;
        if is_server && !is_bot_commit(push) {
            return Ok(verdicts);
        }
        let state = self.0.upgrade().ok_or("the frontend is shutting down")?;
        let store = RuleStore::new(&state.forge);
        let mut rulesets = store.applying(push.repository, Purpose::Evaluate).await?;
        rulesets.retain(|it| !is_server || it.target == Target::Push);
        if rulesets.is_empty() {
            return Ok(verdicts);
        }
        let history = PushHistory {
            state: &state,
            push,
            view: OnceCell::new(),
        };
        let attempt = Attempt {
            actor: push.actor,
            origin: push.origin,
            repository: push.repository,
            updates: push.updates,
            history: &history,
        };
        let evaluator = Evaluator::new(&state, attempt);
        let mut suites = Recorder::of_push(push);
        for (update, verdict) in push.updates.iter().zip(&mut verdicts) {
            let evaluations = evaluator.evaluate(&rulesets, update).await?;
            suites.add(update, &evaluations);
            match evaluations.iter().find(|it| it.refuses()) {
                Some(refusing) => *verdict = Verdict::Deny(refusing.details.clone()),
                None => report_overrides(push, update, &evaluations),
            }
        }
        suites.finish(&state.forge);
        Ok(verdicts)
    }
}

/// Returns whether the server commits to a branch for one of its bots. A later merge takes those files as checked.
fn is_bot_commit(push: &IncomingPush<'_>) -> bool {
    let is_bot = push.actor.user().is_some_and(|it| it.job.is_some());
    is_bot && push.updates.iter().any(|it| is_checked_ref(&it.name))
}

/// Reports the active rules that an update has bypassed, if there are any.
fn report_overrides(push: &IncomingPush<'_>, update: &RefCommand, evaluations: &[Evaluation]) {
    let (mut rules, mut requirements, mut exemptions) =
        (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
    for it in evaluations.iter().filter(|it| it.ruleset.is_active()) {
        if let Some((unmet, exemption)) = it.overridden {
            rules.insert(it.ruleset.label());
            requirements.insert(unmet);
            exemptions.insert(exemption);
        }
    }
    if rules.is_empty() || update.old == update.new {
        return;
    }
    let action = match update.name.as_tag() {
        Some(_) => "tag_protection.override",
        None => "branch_protection.override",
    };
    let event = push
        .event(action)
        .detail("rules", Vec::from_iter(rules).join(", "))
        .detail("unmet", Vec::from_iter(requirements).join(", "))
        .detail("exemption", Vec::from_iter(exemptions).join(", "));
    push.report_override(Some(update), event);
}

/// The stored refs, and the objects including the quarantined ones.
struct PushHistory<'a> {
    state: &'a AppState,
    push: &'a IncomingPush<'a>,
    view: OnceCell<View>,
}

impl PushHistory<'_> {
    /// Returns `None` if the repository does not exist yet.
    async fn view(&self) -> Result<Option<&View>, CheckError> {
        if self.push.is_preview() {
            return Ok(None);
        }
        let open = || View::open(&self.state.git, self.push.repository);
        Ok(Some(self.view.get_or_try_init(open).await?))
    }
}

#[async_trait]
impl History for PushHistory<'_> {
    async fn objects(&self) -> Result<Objects, CheckError> {
        self.push.objects().await
    }

    async fn head(&self) -> Result<Option<(RefName, Option<ObjectId>)>, CheckError> {
        if self.push.is_preview() {
            // The default branch that the repository will get.
            return Ok(Some((RefName::branch("main")?, None)));
        }
        let refs = self.push.refs_before().await?;
        Ok(refs
            .head_target()
            .map(|name| (name.clone(), refs.head_id())))
    }

    async fn new_commits(&self) -> Result<Option<Arc<NewCommits>>, CheckError> {
        self.push.new_commits().await.map(Some)
    }

    async fn has_branches(&self) -> Result<bool, CheckError> {
        let view = self.view().await?;
        Ok(view.is_some_and(|it| !it.refs().beginning_with("refs/heads/").is_empty()))
    }

    async fn accepted_tips(
        &self,
        ruleset: &Ruleset,
        default_branch: Option<&str>,
    ) -> Result<Vec<ObjectId>, CheckError> {
        let Some(view) = self.view().await? else {
            return Ok(Vec::new());
        };
        Ok(ruleset.accepted_tips(view.refs(), default_branch))
    }
}

impl Ruleset {
    /// Finds the [accepted tips](History::accepted_tips) among some refs.
    pub(crate) fn accepted_tips(
        &self,
        refs: &RefSnapshot,
        default_branch: Option<&str>,
    ) -> Vec<ObjectId> {
        let covered = refs.beginning_with(self.target.prefix()).iter();
        let covered = covered.filter(|it| self.covers(&it.name, default_branch));
        let default = refs.head_id().into_iter();
        default.chain(covered.map(|it| it.id)).collect()
    }
}
