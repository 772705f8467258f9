//! Turning the evaluations of a push or a merge into rows.

use std::cmp::Reverse;
use std::collections::HashMap;

use domain::{DbError, Forge, Repository, Viewer};
use git_serve::RefCommand;
use git_store::IncomingPush;
use platform_db::{Statement, sql};

use super::RuleOutcome;
use super::limits::{OUTCOME_BYTES, SUITES_PER_RESULT};
use crate::store::Purpose;
use crate::{BranchRule, EffectiveRules, Evaluation, Protection, RuleResult};

/// The results of the requirements for merging a pull request. As the [note](git_store::CommitWriter::note) of a merge's push,
/// they become part of its suite.
#[derive(Clone, Debug)]
pub struct MergeOutcomes {
    /// The pull request's number.
    pub number: u64,
    /// The results. Several for one rule are joined.
    pub outcomes: Vec<RuleOutcome>,
}

/// A suite that is not stored yet.
struct NewSuite {
    update: RefCommand,
    outcomes: Vec<RuleOutcome>,
    omitted: u64,
}

/// The result of the active rulesets, and that of all if some only evaluate.
type Results = (RuleResult, Option<RuleResult>);

/// Collects the suites of one push or merge.
pub(crate) struct Recorder<'a> {
    actor: &'a Viewer,
    repository: &'a Repository,
    merge: Option<&'a MergeOutcomes>,
    /// The limit is per group, so that many passing refs cannot displace a violation.
    suites: HashMap<Results, Vec<NewSuite>>,
}

impl<'a> Recorder<'a> {
    pub(crate) fn of_push(push: &'a IncomingPush<'_>) -> Self {
        Self {
            actor: push.actor,
            repository: push.repository,
            merge: push.note(),
            suites: HashMap::new(),
        }
    }

    /// Adds the suite of an update, if any rule was evaluated for it.
    pub(crate) fn add(&mut self, update: &RefCommand, evaluations: &[Evaluation]) {
        let mut outcomes = Vec::from_iter(evaluations.iter().map(RuleOutcome::of));
        if let Some(merge) = self.merge {
            // A violation that both have found is described once.
            outcomes.retain(|own| {
                !merge
                    .outcomes
                    .iter()
                    .any(|it| is_same_rule(it, own) && it.result == own.result)
            });
            for outcome in &merge.outcomes {
                join(&mut outcomes, outcome);
            }
        }
        if outcomes.is_empty() {
            return;
        }
        let group = self.suites.entry(results(&outcomes)).or_default();
        match group.get_mut(SUITES_PER_RESULT - 1) {
            Some(last) => last.omitted += 1,
            None => group.push(NewSuite {
                update: update.clone(),
                outcomes,
                omitted: 0,
            }),
        }
    }

    /// Queues the suites for writing. It runs no query.
    pub(crate) fn finish(mut self, forge: &Forge) {
        for (results, suites) in std::mem::take(&mut self.suites) {
            for suite in suites {
                forge
                    .audit
                    .record_row("rule_suites", self.insert(forge, results, suite));
            }
        }
    }

    /// The row is dropped if its repository is gone by then, or was only the preview of a push that creates it.
    fn insert(&self, forge: &Forge, results: Results, suite: NewSuite) -> Statement {
        let has_active = suite.outcomes.iter().any(RuleOutcome::is_active);
        sql!(
            "INSERT INTO rule_suites (id, repository_id, actor_id, ref_name, before_sha, after_sha, pull_number, \
             created, result, evaluation_result, has_active, omitted_count, outcomes) \
             SELECT $1, id, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13 FROM repositories \
             WHERE id = $2 AND state <> 'deleting' ON CONFLICT DO NOTHING",
            forge.db.new_rising_id(),
            self.repository.key,
            self.actor.account(),
            suite.update.name.as_str(),
            suite.update.old.to_string(),
            suite.update.new.to_string(),
            self.merge.map(|it| it.number),
            forge.db.now(),
            results.0,
            results.1,
            has_active,
            suite.omitted,
            encode(suite.outcomes)
        )
    }
}

fn is_same_rule(one: &RuleOutcome, other: &RuleOutcome) -> bool {
    one.ruleset_id == other.ruleset_id && one.rule_type == other.rule_type
}

/// Adds an outcome. A rule that has one already keeps the worse result, with the details of both if they are alike.
fn join(all: &mut Vec<RuleOutcome>, new: &RuleOutcome) {
    let Some(index) = all.iter().position(|it| is_same_rule(it, new)) else {
        all.push(new.clone());
        return;
    };
    let present = &mut all[index];
    if new.result.severity() > present.result.severity() {
        present.clone_from(new);
    } else if new.result == present.result && !new.details.is_empty() {
        present.details = format!("{} {}", present.details, new.details);
    }
}

fn results(outcomes: &[RuleOutcome]) -> Results {
    let active = outcomes.iter().filter(|it| it.is_active());
    let has_trial = outcomes.iter().any(|it| !it.is_active());
    (
        RuleResult::worst(active.map(|it| it.result)),
        has_trial.then(|| RuleResult::worst(outcomes.iter().map(|it| it.result))),
    )
}

/// Returns the JSON array of the outcomes that fit, the gravest first.
fn encode(mut outcomes: Vec<RuleOutcome>) -> String {
    outcomes.sort_by_key(|it| Reverse((it.result.severity(), it.is_active())));
    let (mut items, mut bytes) = (Vec::new(), 0);
    for item in outcomes
        .iter()
        .filter_map(|it| serde_json::to_string(it).ok())
    {
        bytes += item.len() + 1;
        if bytes > OUTCOME_BYTES && !items.is_empty() {
            break;
        }
        items.push(item);
    }
    format!("[{}]", items.join(","))
}

impl Protection {
    /// Returns the active rules of a branch, and those in the mode `evaluate`, with the queries of [`Self::branch_rules`].
    #[boxed::future]
    pub async fn active_and_trial_rules(
        &self,
        repository: &Repository,
        branch: &str,
    ) -> Result<(EffectiveRules, EffectiveRules), DbError> {
        let rulesets = self.store.applying(repository, Purpose::Evaluate).await?;
        let rules = self.store.for_branches(repository, rulesets).await?;
        let mut active = rules.effective(branch);
        let take_trials = |all: &mut Vec<BranchRule>| {
            Vec::from_iter(all.extract_if(.., |it| !it.ruleset.is_active()))
        };
        let trials = EffectiveRules(take_trials(&mut active.0), take_trials(&mut active.1));
        Ok((active, trials))
    }

    /// Records a request to merge that was refused before it came to a push.
    pub fn record_refused_merge(
        &self,
        (actor, repository): (&Viewer, &Repository),
        update: &RefCommand,
        merge: &MergeOutcomes,
    ) {
        let mut recorder = Recorder {
            actor,
            repository,
            merge: Some(merge),
            suites: HashMap::new(),
        };
        recorder.add(update, &[]);
        recorder.finish(&self.state.forge);
    }
}

#[cfg(test)]
mod tests {
    use runtime::Timestamp;

    use super::{OUTCOME_BYTES, RuleOutcome, encode};
    use crate::{RuleId, RuleResult, Ruleset, RulesetKind, RulesetSource};

    #[test]
    fn stored_outcomes_are_bounded_and_keep_the_violations() {
        let (source, kind) = (RulesetSource::Site, RulesetKind::Ruleset);
        let ruleset = Ruleset::blank(RuleId(7), source, kind, Timestamp(0));
        let mut all = vec![RuleOutcome::new(&ruleset, "update", RuleResult::Pass, ""); 1000];
        all.push(RuleOutcome::new(
            &ruleset,
            "deletion",
            RuleResult::Fail,
            "a\0b",
        ));
        let text = encode(all);
        assert!((OUTCOME_BYTES / 2..=OUTCOME_BYTES + 1).contains(&text.len()));
        let first = r#"[{"ruleset_id":7,"result":"fail","name":"","kind":"ruleset","source":"Site","enforcement":"active","rule_type":"deletion","details":"a b"},"#;
        assert!(text.starts_with(first), "{text:.200}");
    }
}
