//! Push rules for the commits of pull requests.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use domain::Viewer;
use git_id::ObjectId;
use git_pack::ReadError;
use git_serve::RefSnapshot;
use git_store::{NewCommits, NewCommitsError, View, is_checked_ref};

use super::PushRule;
use super::offence::Offence;
use super::scan::Scan;
use super::signatures::Signatures;
use crate::{EffectiveRules, Protection, ProtectionError, RuleId, Ruleset, Target};

/// A rule that a commit of a pull request breaks.
#[derive(Clone, Debug)]
pub struct PullViolation {
    /// The rule's ruleset.
    pub ruleset: RuleId,
    /// The rule's type, under GitHub's name.
    pub rule_type: &'static str,
    /// The earliest such commit; `None` if there was too much to examine.
    pub commit: Option<ObjectId>,
    /// What breaks the rule and how to repair it, after "the ruleset".
    pub reason: String,
    /// Whether only a merge that rewrites the commit is refused, because a push ruleset ignores what a branch or tag has.
    pub needs_rewriting: bool,
}

/// The rulesets for one pull request, and the commits that they may take for granted.
struct Part {
    pull: usize,
    head: ObjectId,
    known: Vec<ObjectId>,
    is_for_pushes: bool,
    ids: Vec<RuleId>,
    rules: Vec<Arc<PushRule>>,
}

/// Splits the rulesets of a pull request by the commits that they see.
fn split(
    pull: usize,
    [base, head]: [ObjectId; 2],
    rules: &EffectiveRules,
    refs: &RefSnapshot,
) -> Vec<Part> {
    let mut parts = Vec::<Part>::new();
    let covers_default = |it: &Ruleset| {
        refs.head_target()
            .is_some_and(|name| it.covers(name, name.as_branch()))
    };
    for ruleset in rules.with_push_rulesets().map(|it| &it.ruleset) {
        let default = refs.head_id().filter(|_| covers_default(ruleset));
        let known = Vec::from_iter([base].into_iter().chain(default));
        let (rules, is_for_pushes) = (ruleset.commit_rules(), ruleset.target == Target::Push);
        let ids = vec![ruleset.id; rules.len()];
        match parts
            .iter_mut()
            .find(|it| it.known == known && it.is_for_pushes == is_for_pushes)
        {
            Some(part) => {
                part.ids.extend(ids);
                part.rules.extend(rules);
            }
            None => parts.push(Part {
                pull,
                head,
                known,
                is_for_pushes,
                ids,
                rules,
            }),
        }
    }
    parts.retain(|it| !it.rules.is_empty());
    parts
}

/// Separates an exceeded limit, which blocks the merge, from the errors that fail the request.
fn within_limits<T>(result: Result<T, NewCommitsError>) -> Result<Result<T, String>, ReadError> {
    match result {
        Err(NewCommitsError::Read(error)) => Err(error),
        result => Ok(result.map_err(|error| error.to_string())),
    }
}

impl Part {
    /// Returns the earliest offence against each rule. This blocks.
    fn offences(
        &self,
        new: &NewCommits,
        signatures: &Signatures,
        cancel: &AtomicBool,
    ) -> Result<Vec<Option<Arc<Offence>>>, ReadError> {
        let scan = Scan {
            new,
            values: &[self.head],
            signatures,
            is_merge: false,
            cancel,
        };
        let found = scan.run(&self.rules)?.into_iter();
        Ok(found.map(|mut it| it.remove(&self.head)).collect())
    }

    /// This blocks.
    fn violations(
        &self,
        new: &NewCommits,
        signatures: &Signatures,
        refs: &RefSnapshot,
        cancel: &AtomicBool,
    ) -> Result<Vec<PullViolation>, NewCommitsError> {
        let all = self.offences(new, signatures, cancel)?;
        let mut unseen = all.clone();
        if self.is_for_pushes && all.iter().any(Option::is_some) {
            let checked = refs.refs().iter().filter(|it| is_checked_ref(&it.name));
            let mut known = Vec::from_iter(checked.map(|it| it.peeled.unwrap_or(it.id)));
            if known.contains(&self.head) {
                known = vec![self.head];
            }
            let new = NewCommits::between(new.objects().clone(), &[self.head], &known, cancel)?;
            unseen = self.offences(&new, signatures, cancel)?;
        }
        let mut violations = Vec::new();
        for (index, (any, unseen)) in all.into_iter().zip(unseen).enumerate() {
            let (rule, needs_rewriting) = (&self.rules[index], unseen.is_none());
            violations.extend(unseen.or(any).map(|offence| PullViolation {
                ruleset: self.ids[index],
                rule_type: rule.name,
                commit: offence.commit,
                reason: rule.describe(&offence) + rule.rewriting_advice(&offence, self.head),
                needs_rewriting,
            }));
        }
        Ok(violations)
    }

    fn unchecked(&self, cause: &str) -> Vec<PullViolation> {
        let violation = |(id, rule): (&RuleId, &Arc<PushRule>)| PullViolation {
            ruleset: *id,
            rule_type: rule.name,
            commit: None,
            reason: format!("checks every commit, but {cause}"),
            needs_rewriting: false,
        };
        self.ids.iter().zip(&self.rules).map(violation).collect()
    }
}

impl Protection {
    /// Returns for each pull request, given by its base, its head and its rules, the rules that its commits break. The
    /// queries for signatures are shared.
    #[boxed::future]
    pub async fn pull_violations(
        &self,
        viewer: &Viewer,
        view: &View,
        pulls: &[([ObjectId; 2], &EffectiveRules)],
    ) -> Result<Vec<Vec<PullViolation>>, ProtectionError> {
        let (mut all, mut parts) = (vec![Vec::new(); pulls.len()], Vec::new());
        for (index, (range, rules)) in pulls.iter().enumerate() {
            for part in split(index, *range, rules, view.refs()) {
                let (head, known) = (part.head, part.known.clone());
                let find = view.run(move |it| {
                    within_limits(NewCommits::between(
                        it.objects.clone(),
                        &[head],
                        &known,
                        it.cancel,
                    ))
                });
                match find.await? {
                    Ok(new) => parts.push((Arc::new(part), new)),
                    Err(cause) => all[index].extend(part.unchecked(&cause)),
                }
            }
        }
        let histories =
            Vec::from_iter(parts.iter().map(|(part, new)| (new, part.rules.as_slice())));
        let signatures = Arc::new(Signatures::verify(&self.state, viewer, &histories).await?);
        for (part, new) in parts {
            let (own, signatures, refs) =
                (Arc::clone(&part), Arc::clone(&signatures), view.snapshot());
            let scan = view
                .run(move |it| within_limits(own.violations(&new, &signatures, &refs, it.cancel)));
            let found = scan.await?.unwrap_or_else(|cause| part.unchecked(&cause));
            all[part.pull].extend(found);
        }
        Ok(all)
    }
}
