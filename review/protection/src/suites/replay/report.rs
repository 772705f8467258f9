//! The result of a replay.

use domain::Repository;
use frontend_core::time::rfc3339;
use frontend_ref_history::Entry;
use git_serve::RefCommand;
use serde::Serialize;
use utoipa::ToSchema;

use crate::{Evaluation, RuleResult, Ruleset};

const REVIEWS: &str = "Direct pushes are judged. Merges count as passed, because their reviews at the time are not recorded.";
const CHECKS: &str = "The state of the checks at the time of a push or merge is not recorded.";
const QUEUE: &str =
    "Direct pushes are judged. Merges count as passed, whether or not they went through a queue.";
const MERGERS: &str = "Direct pushes are judged. Merges count as passed, whoever made them.";

/// The types of rule that the history has too little for: the reason, and whether direct pushes are judged all the same.
const UNJUDGED: [(&str, &str, bool); 5] = [
    ("pull_request", REVIEWS, true),
    ("merge_queue", QUEUE, true),
    ("update", MERGERS, true),
    ("required_status_checks", CHECKS, false),
    ("workflows", CHECKS, false),
];

/// What a ruleset would have said about the last pushes.
#[derive(Debug, Default, Serialize, ToSchema)]
#[schema(as = RulesetReplay)]
pub(crate) struct Replay {
    /// The number of repositories whose pushes were read.
    pub(super) repository_count: usize,
    /// The number of ref updates that were evaluated, at most 100.
    pub(super) update_count: usize,
    /// The number of ref updates that could not be evaluated, as when their commits were purged.
    pub(super) skipped_count: usize,
    /// Whether the time limit ended the replay early.
    pub(super) has_timed_out: bool,
    /// The updates that would have been refused, newest first.
    pub(super) refused: Vec<ReplayedUpdate>,
    /// The updates that violate a rule, and whose pushers may bypass it.
    pub(super) bypassed: Vec<ReplayedUpdate>,
    /// The rules that cannot be judged afterwards, or only in part.
    pub(super) unjudged: Vec<ReplayedRule>,
}

/// A past ref update that violates a ruleset.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct ReplayedUpdate {
    /// The repository, as `owner/name`.
    pub(super) repository: String,
    /// The ref's full name.
    #[serde(rename = "ref")]
    pub(super) ref_name: String,
    pub(super) before_sha: String,
    pub(super) after_sha: String,
    /// The account's name; null for a deploy key or a deleted account.
    pub(super) actor_name: Option<String>,
    pub(super) pushed_at: String,
    /// The violated rules.
    pub(super) violations: Vec<ReplayedRule>,
}

/// A type of rule, and what there is to say about it.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct ReplayedRule {
    pub(super) rule_type: &'static str,
    pub(super) details: String,
}

impl Replay {
    pub(super) fn new(draft: &Ruleset) -> Self {
        let present = UNJUDGED
            .iter()
            .filter(|it| draft.rules.iter().any(|rule| rule.name() == it.0));
        let unjudged = present.map(|it| ReplayedRule {
            rule_type: it.0,
            details: it.1.to_owned(),
        });
        Self {
            unjudged: unjudged.collect(),
            ..Self::default()
        }
    }

    pub(super) fn add(
        &mut self,
        repository: &Repository,
        (entry, update): (&Entry, &RefCommand),
        mut evaluations: Vec<Evaluation>,
    ) {
        self.update_count += 1;
        evaluations.retain(|it| {
            UNJUDGED
                .iter()
                .all(|known| known.0 != it.rule_type || known.2)
        });
        let result = RuleResult::worst(evaluations.iter().map(|it| it.result));
        let list = match result {
            RuleResult::Pass => return,
            RuleResult::Bypass => &mut self.bypassed,
            RuleResult::Fail => &mut self.refused,
        };
        let violated = evaluations.into_iter().filter(|it| it.result == result);
        let violations = violated.map(|it| ReplayedRule {
            rule_type: it.rule_type,
            details: it.details,
        });
        list.push(ReplayedUpdate {
            repository: repository.full_name(),
            ref_name: entry.ref_name.clone(),
            before_sha: update.old.to_string(),
            after_sha: update.new.to_string(),
            actor_name: entry.actor_name.clone(),
            pushed_at: rfc3339(entry.created),
            violations: violations.collect(),
        });
    }
}
