//! Push rules for ref updates.
//!
//! All push rulesets share one pass over the commits that are new to the repository. A branch or tag ruleset has a pass
//! for the new refs that it covers, and one for each branch that moves.

use std::slice;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use git_id::ObjectId;
use git_pack::Objects;
use git_serve::RefCommand;
use git_store::{CacheError, CheckError, NewCommits, NewCommitsError, PushOrigin};
use runtime::run_blocking;
use tokio::sync::Mutex;

use super::scan::{Offences, Scan};
use super::signatures::Signatures;
use super::{PushRule, Test};
use crate::evaluate::{Check, Violation};
use crate::ruleset::RulesetRule;
use crate::{Ruleset, Target};

/// The rules of one ruleset, with the offences against each.
#[derive(Debug)]
pub(crate) struct Findings(Vec<(Arc<PushRule>, Offences)>);

/// A ruleset with its findings; `None` if its pass failed.
type Scanned = (Arc<Ruleset>, Option<Arc<Findings>>);

/// The passes that several updates share.
#[derive(Debug, Default)]
pub(crate) struct Scans(Mutex<Vec<Scanned>>);

struct CancelOnDrop(Arc<AtomicBool>);

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

impl Check<'_> {
    /// Returns the violation of a push rule, or of a rule for signatures or a linear history.
    #[boxed::future]
    pub(crate) async fn push_violation(
        &self,
        rule: &RulesetRule,
    ) -> Result<Option<Violation>, CheckError> {
        // A bot's name, message and signature are the server's choice.
        let is_for_files = matches!(rule, RulesetRule::Push(it) if it.is_for_files());
        if self.evaluator.attempt.origin == PushOrigin::Server && !is_for_files {
            return Ok(None);
        }
        if let RulesetRule::Push(rule) = rule
            && rule.is_for_names()
        {
            return self.name_violation(rule).await;
        }
        let findings = self.findings.get_or_try_init(|| self.find()).await?;
        let found = findings.0.iter().find(|it| it.0.name == rule.name());
        let (rule, offences) = found.ok_or("a push rule was not evaluated")?;
        let Some(offence) = offences.get(&self.update.new) else {
            return Ok(None);
        };
        let mut reason = rule.describe(offence);
        if self.evaluator.attempt.origin == PushOrigin::Client {
            reason += rule.rewriting_advice(offence, self.update.new);
        }
        let unmet = match rule.test {
            Test::Signatures => "signed_commits",
            Test::LinearHistory => "linear_history",
            _ => rule.name,
        };
        Ok(Some(Violation::new(unmet, reason)))
    }

    /// A ref that exists keeps its name, and the default branch can be created under any rule.
    async fn name_violation(&self, rule: &PushRule) -> Result<Option<Violation>, CheckError> {
        let RefCommand { name, old, .. } = self.update;
        let Some(offence) = rule.check_name(name).filter(|_| old.is_null()) else {
            return Ok(None);
        };
        let head = self.evaluator.attempt.history.head().await?;
        let is_default = head.is_some_and(|it| it.0 == *name);
        Ok((!is_default).then(|| Violation::new(rule.name, rule.describe(&offence))))
    }

    /// Returns whether an update may build on every ref that the ruleset covers, and not only on its own.
    fn builds_on_all(&self, update: &RefCommand) -> bool {
        update.old.is_null() || self.ruleset.target != Target::Branch
    }

    #[boxed::future]
    async fn find(&self) -> Result<Arc<Findings>, CheckError> {
        let own = slice::from_ref(self.ruleset);
        if !self.builds_on_all(self.update) {
            let (values, known) = (vec![self.update.new], self.known_to_branch().await?);
            let new = self.between(values.clone(), known).await?;
            let found = self.scan(own, new, values).await?.pop();
            return Ok(found.ok_or("a ruleset was not evaluated")?);
        }
        let mut scans = self.evaluator.scans.0.lock().await;
        let find = |scans: &[Scanned], ruleset: &Arc<Ruleset>| {
            let found = scans.iter().find(|it| Arc::ptr_eq(&it.0, ruleset));
            found.map(|it| it.1.clone())
        };
        if find(&scans, self.ruleset).is_none() {
            let mut rulesets = own.to_vec();
            // An error in the pass of a ruleset that is only evaluated must not fail the push.
            let shares = |it: &&Arc<Ruleset>| {
                self.ruleset.target == Target::Push
                    && (it.target, it.enforcement) == (Target::Push, self.ruleset.enforcement)
                    && !Arc::ptr_eq(it, self.ruleset)
            };
            rulesets.extend(self.rulesets.iter().filter(shares).cloned());
            match self.scan_all_updates(&rulesets).await {
                Ok(found) => scans.extend(rulesets.into_iter().zip(found.into_iter().map(Some))),
                Err(error) => {
                    scans.extend(rulesets.into_iter().map(|it| (it, None)));
                    return Err(error);
                }
            }
        }
        let found = find(&scans, self.ruleset).flatten();
        Ok(found.ok_or("the new commits could not be examined")?)
    }

    /// Returns the commits that a branch that moves may build on: its own, and the default branch's if the ruleset covers that.
    async fn known_to_branch(&self) -> Result<Vec<ObjectId>, CheckError> {
        let mut known = vec![self.update.old];
        if let Some((name, Some(tip))) = self.evaluator.attempt.history.head().await?
            && self.ruleset.covers(&name, name.as_branch())
        {
            known.push(tip);
        }
        Ok(known)
    }

    #[boxed::future]
    async fn scan_all_updates(
        &self,
        rulesets: &[Arc<Ruleset>],
    ) -> Result<Vec<Arc<Findings>>, CheckError> {
        let (history, updates) = (
            self.evaluator.attempt.history,
            self.evaluator.attempt.updates,
        );
        if self.ruleset.target == Target::Push
            && let Some(new) = history.new_commits().await?
        {
            let values = Vec::from_iter(updates.iter().map(|it| it.new));
            return self.scan(rulesets, new, values).await;
        }
        let default_branch = self.evaluator.default_branch(self.ruleset).await?;
        let mut known = history.accepted_tips(self.ruleset, default_branch).await?;
        let mut values = Vec::new();
        for update in updates {
            if self.builds_on_all(update) && self.ruleset.covers(&update.name, default_branch) {
                values.push(update.new);
            }
        }
        known.sort_unstable();
        known.dedup();
        let new = self.between(values.clone(), known).await?;
        self.scan(rulesets, new, values).await
    }

    async fn between(
        &self,
        values: Vec<ObjectId>,
        known: Vec<ObjectId>,
    ) -> Result<Arc<NewCommits>, CheckError> {
        let objects = self.evaluator.attempt.history.objects().await?;
        let all = objects.clone();
        let find = move |cancel: &AtomicBool| NewCommits::between(all, &values, &known, cancel);
        Ok(Arc::new(self.read(objects, find).await?))
    }

    /// Returns the findings of each ruleset. `values` are those of the refs that `new` was found for.
    #[boxed::future]
    async fn scan(
        &self,
        rulesets: &[Arc<Ruleset>],
        new: Arc<NewCommits>,
        values: Vec<ObjectId>,
    ) -> Result<Vec<Arc<Findings>>, CheckError> {
        let (state, actor) = (self.evaluator.state, self.evaluator.attempt.actor);
        let is_merge = self.evaluator.attempt.origin == PushOrigin::Merge;
        let each = Vec::from_iter(rulesets.iter().map(|it| it.commit_rules()));
        let rules = each.concat();
        let signatures = Signatures::verify(state, actor, &[(&*new, rules.as_slice())]).await?;
        let objects = new.objects().clone();
        let run = move |cancel: &AtomicBool| {
            let scan = Scan {
                new: &new,
                values: &values,
                signatures: &signatures,
                is_merge,
                cancel,
            };
            scan.run(&rules).map_err(NewCommitsError::from)
        };
        let mut offences = self.read(objects, run).await?.into_iter();
        let pair = |rules: Vec<Arc<PushRule>>| {
            Arc::new(Findings(rules.into_iter().zip(offences.by_ref()).collect()))
        };
        Ok(each.into_iter().map(pair).collect())
    }

    /// Reads objects on a blocking thread. The flag is set if the future is dropped.
    async fn read<T: Send + 'static>(
        &self,
        objects: Objects,
        work: impl FnOnce(&AtomicBool) -> Result<T, NewCommitsError> + Send + 'static,
    ) -> Result<T, CheckError> {
        let guard = CancelOnDrop(Arc::default());
        let cancel = Arc::clone(&guard.0);
        let read = move || {
            let result = work(&cancel);
            // The work may have taken an error for an absence.
            (!objects.is_damaged()).then_some(result)
        };
        let tasks = &*self.evaluator.state.runtime.tasks;
        let result = run_blocking(tasks, "apply push rules", read).await?;
        Ok(result.ok_or(CacheError::Damaged)??)
    }
}
