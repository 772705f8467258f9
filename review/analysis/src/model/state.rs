//! The model's memory of a pull request.

use std::collections::{BTreeMap, HashMap, HashSet};

use platform_outbound::RetryPolicy;
use review_model::{Outcome, Request, Usage};
use runtime::Timestamp;
use scan_core::{Category, ChangedFile, SkipReason};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::limits::WALKTHROUGH_FILES;

/// The model's progress on a pull request.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct ModelState {
    /// The name of the model that answered last.
    pub(crate) name: String,
    /// The hashes of the changes that it reviewed.
    pub(super) reviewed: HashSet<String>,
    /// The types that it reviewed all of those for.
    pub(super) types: Vec<Category>,
    /// The UTC day of its last run.
    pub(super) day: u64,
    /// Its runs on that day.
    pub(super) runs: u32,
    /// The last request for a review that it served.
    pub(super) request_id: i64,
    /// Whether its last run got through only some files, so that a request continues with the others.
    pub(super) can_continue: bool,
    /// The reason why the settings skip the pull request.
    pub(crate) skip_reason: Option<String>,
    /// Sentences about what it did not get.
    pub(crate) notes: Vec<String>,
    /// Its note on each of the first files.
    pub(crate) walkthrough: BTreeMap<String, String>,
    /// Whether its summary belongs in the conversation.
    pub(crate) posts_summary: bool,
    /// The cost of all its runs.
    pub(crate) total_usage: Usage,
    /// The runs in a row that a transient failure has interrupted.
    pub(super) failures: u32,
    /// The time at which an interrupted run continues.
    pub(super) retry_at: Option<Timestamp>,
    /// The rank of each of its findings, by fingerprint.
    pub(crate) ranks: BTreeMap<String, u32>,
    /// Its opinion on findings of rules, by fingerprint.
    pub(crate) advice: BTreeMap<String, String>,
    /// The findings that it withdrew. It does not report them again.
    pub(super) withdrawn: Vec<Rejected>,
    /// The findings whose withdrawal in a thread has been acted on.
    pub(super) handled_withdrawals: HashSet<review_findings::FindingId>,
}

/// A finding that was withdrawn or dismissed.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Rejected {
    pub(super) path: String,
    pub(super) line: u32,
    pub(super) anchor: String,
    pub(super) title: String,
}

impl Rejected {
    pub(super) fn is_repeated_by(&self, new: &scan_core::Finding) -> bool {
        let is_near = self.line.abs_diff(new.line) <= 1 || self.anchor == new.anchor;
        self.path == new.path
            && is_near
            && review_model::is_similar(&self.title, &format!("{} {}", new.title, new.description))
    }
}

impl ModelState {
    /// Takes the files that need no review out of a request, and returns them.
    pub(super) fn split_seen(
        &mut self,
        request: &mut Request,
        is_requested: bool,
    ) -> Vec<ChangedFile> {
        let is_wider = request.types.iter().any(|it| !self.types.contains(it));
        let starts_over = is_wider || is_requested && !self.can_continue;
        let files = std::mem::take(&mut request.files).into_iter();
        let (seen, unseen): (Vec<_>, _) =
            files.partition(|it| !starts_over && self.reviewed.contains(&hash(it)));
        (request.files, self.reviewed) = (unseen, seen.iter().map(hash).collect());
        self.walkthrough
            .retain(|path, _| seen.iter().any(|it| it.path() == path));
        request.outline.extend(self.walkthrough.clone());
        seen
    }

    /// Schedules another run after a transient failure, and says so in the outcome.
    pub(super) fn plan_retry(&mut self, outcome: &mut Outcome, now: Timestamp) {
        let delay = RetryPolicy::RESCHEDULED.next_delay(self.failures);
        if let Some(delay) = delay.filter(|_| outcome.is_interrupted) {
            (self.failures, self.retry_at) = (self.failures + 1, Some(now.plus(delay)));
            outcome
                .problems
                .push("The review will continue automatically.".to_owned());
        }
    }

    /// Records a run on the files with these paths and hashes.
    pub(super) fn record(&mut self, outcome: &Outcome, mut sent: HashMap<String, String>) {
        self.reviewed
            .extend(outcome.reviewed.iter().filter_map(|it| sent.remove(it)));
        for file in outcome
            .skipped
            .iter()
            .filter(|it| it.reason != SkipReason::TooLarge)
        {
            sent.remove(&file.path);
        }
        self.can_continue = !outcome.reviewed.is_empty() && !sent.is_empty();
        let room = (WALKTHROUGH_FILES + 1).saturating_sub(self.walkthrough.len());
        self.walkthrough
            .extend(outcome.walkthrough.clone().into_iter().take(room));
        self.name.clone_from(&outcome.model);
        self.total_usage += outcome.usage;
    }
}

/// Hashes the changes of a file. Lines count with their numbers, which findings refer to.
pub(super) fn hash(file: &ChangedFile) -> String {
    let mut hash = Sha256::new_with_prefix(file.path());
    if let Some(old) = &file.old {
        file.removed
            .lines()
            .for_each(|line| hash.update(format!("\n{line}-{}", old.line(line))));
    }
    if let Some(new) = &file.new {
        file.added
            .lines()
            .for_each(|line| hash.update(format!("\n{line}+{}", new.line(line))));
    }
    hex::encode(hash.finalize())[..32].to_owned()
}
