//! The job that has the model review the files whose changes it has not seen.

use std::collections::{BTreeMap, HashMap, HashSet};

use domain::{DbError, Slice};
use platform_db::{Batch, sql};
use platform_jobs::{Job, JobError, Progress};
use platform_outbound::RetryPolicy;
use review_findings::{Extent, Filter, Report, State, StoredFinding, Target};
use review_model::{Model, Outcome, Request, Usage, is_on_removed_line};
use review_pulls::Pull;
use runtime::Timestamp;
use scan_core::{Category, ChangedFile, Finding, SkipReason};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::SOURCE;
use super::background::Input;
use super::input::types;
use crate::Analyzer;
use crate::analyze::{Publish, RunModel, read_settings};
use crate::limits::{
    CONTRIBUTOR_RUNS_PER_DAY, FILES, MODEL_FINDINGS, MODEL_RUNS_PER_DAY, WALKTHROUGH_FILES,
};
use crate::settings::Skip;
use crate::store::{Json, Row};

/// The model's progress on a pull request.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct ModelState {
    /// The name of the model that answered last.
    pub(crate) name: String,
    /// The hashes of the changes that it reviewed.
    reviewed: HashSet<String>,
    /// The types that it reviewed all of those for.
    types: Vec<Category>,
    /// The UTC day of its last run.
    day: u64,
    /// Its runs on that day.
    runs: u32,
    /// The last request for a review that it served.
    request_id: i64,
    /// Whether its last run got through only some files, so that a request continues with the others.
    can_continue: bool,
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
    failures: u32,
    /// The time at which an interrupted run continues.
    retry_at: Option<Timestamp>,
}

impl ModelState {
    /// Takes the files that need no review out of a request, and returns them.
    fn split_seen(&mut self, request: &mut Request, is_requested: bool) -> Vec<ChangedFile> {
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

    /// Reports the findings of unchanged files again, without those that another file fixed. The next run
    /// reviews these files, in case the fix is undone.
    fn close(
        &mut self,
        fixed: &[&StoredFinding],
        stored: &[StoredFinding],
        seen: &[ChangedFile],
        report: &mut Report,
    ) {
        for file in seen
            .iter()
            .filter(|file| fixed.iter().any(|it| it.path == file.path()))
        {
            let others = stored
                .iter()
                .filter(|it| it.path == file.path() && fixed.iter().all(|own| own.id != it.id));
            report
                .findings
                .extend(others.filter_map(|it| restore(it, file)));
            self.reviewed.remove(&hash(file));
        }
    }

    /// Schedules another run after a transient failure, and says so in the outcome.
    fn plan_retry(&mut self, outcome: &mut Outcome, now: Timestamp) {
        let delay = RetryPolicy::RESCHEDULED.next_delay(self.failures);
        if let Some(delay) = delay.filter(|_| outcome.is_interrupted) {
            (self.failures, self.retry_at) = (self.failures + 1, Some(now.plus(delay)));
            outcome
                .problems
                .push("The review will continue automatically.".to_owned());
        }
    }

    /// Records a run on the files with these paths and hashes.
    fn record(&mut self, outcome: &Outcome, mut sent: HashMap<String, String>) {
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

/// Returns a stored finding of an unchanged file as the model reported it.
fn restore(stored: &StoredFinding, file: &ChangedFile) -> Option<Finding> {
    let side = if is_on_removed_line(&stored.rule) {
        &file.old
    } else {
        &file.new
    };
    let it = stored.clone();
    Some(Finding {
        path: it.path,
        end_line: it.end_line,
        description: it.description,
        remediation: it.remediation,
        fix: it.fix,
        ..Finding::new(it.rule, it.category, it.severity, it.title).at(side.as_ref()?, it.line)
    })
}

/// Hashes the changes of a file. Lines count with their numbers, which findings refer to.
fn hash(file: &ChangedFile) -> String {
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
    format!("{:x}", hash.finalize())[..32].to_owned()
}

impl Analyzer {
    /// Returns the model, or a sentence that says why it does not review a pull request.
    pub(crate) fn model_for(&self, row: &Row, pull: &Pull) -> Result<Model, &'static str> {
        let model =
            Option::clone(&self.model.get()).ok_or("No model is configured on this server.")?;
        if types(&row.settings).is_empty() || !row.settings.enabled {
            Err("All of its review types are off.")
        } else if pull.issue.is_draft && !row.is_requested(pull) {
            Err("A draft is reviewed only on request.")
        } else {
            Ok(model)
        }
    }

    pub(crate) async fn run_model(
        self,
        RunModel(key, number): RunModel,
    ) -> Result<Progress, JobError> {
        let (db, mut batch) = (&self.db, Batch::new());
        let Some((target, pull)) = Box::pin(self.target(key, number)).await? else {
            return Ok(Progress::Done);
        };
        let mut row = self.row(&pull).await?;
        let revision = row.revision(&pull);
        let retry_at = row
            .model_state
            .retry_at
            .take()
            .filter(|_| row.model_reviewed == revision);
        if let Some(time) = retry_at.filter(|it| *it > db.now()) {
            RunModel(key, number).enqueue_after(db, &mut batch, time.since(db.now()))?;
            db.execute(batch).await?;
            return Ok(Progress::Done);
        }
        let is_retry = retry_at.is_some();
        if !is_retry {
            row.model_state.failures = 0;
        }
        let was_skipped = row.model_state.skip_reason.is_some();
        let is_due =
            row.analyzed == revision && (row.model_reviewed != revision || was_skipped || is_retry);
        let Some(model) = self.model_for(&row, &pull).ok().filter(|_| is_due) else {
            return Ok(Progress::Done);
        };
        // The row lacks the settings that only the model needs.
        let (mut settings, error) = read_settings(&target.view, &pull).await?;
        (settings.types, settings.blocking) = (row.settings.types.clone(), row.settings.blocking);
        let skip_reason = self
            .skip_reason(&pull, &settings.skip)
            .await?
            .filter(|_| !row.is_requested(&pull));
        row.model_state.posts_summary = settings.summary && skip_reason.is_none();
        row.model_state.skip_reason = skip_reason;
        if row.model_state.skip_reason.is_none() {
            if was_skipped {
                batch.push(self.set(&pull, sql!("model_reviewed", "")));
                Publish(key, number).enqueue(db, &mut batch)?;
                db.execute(std::mem::replace(&mut batch, Batch::new()))
                    .await?;
            }
            let input = self
                .read_input(&target, &pull, &settings, error.is_none())
                .await?;
            let report =
                Box::pin(self.review_changes(&model, &target, &pull, &mut row, input)).await?;
            self.findings.record(&target, SOURCE, report).await?;
        }
        let progress = Progress::more_if(row.model_state.retry_at.is_some());
        let names = "model_reviewed, model_state, ai_summary";
        batch.push(self.set(
            &pull,
            sql!(names, revision, Json(row.model_state), row.ai_summary),
        ));
        Publish(key, number).enqueue(db, &mut batch)?;
        db.execute(batch).await?;
        Ok(progress)
    }

    async fn skip_reason(&self, pull: &Pull, skip: &Skip) -> Result<Option<String>, DbError> {
        let (tracker, issue) = (&self.reviews.pulls.tracker, &pull.issue);
        let author = tracker
            .accounts([issue.author_id])
            .await?
            .get(issue.author_id)
            .name;
        let labels = tracker.labels_of(&[issue.id]).await?;
        let labels = Vec::from_iter(labels.values().flatten().map(|it| it.name.as_str()));
        let cause = skip.cause(&author, &labels, &issue.title);
        Ok(cause.map(|it| format!("code-review.yml skips this pull request for its {it}, unless a review is requested.")))
    }

    /// Sends the unseen changes to the model, and updates its state and its summary in `row`.
    async fn review_changes(
        &self,
        model: &Model,
        target: &Target,
        pull: &Pull,
        row: &mut Row,
        input: Input,
    ) -> Result<Report, JobError> {
        let (mut request, mut report) = (input.request, input.report);
        if matches!(report.extent, Extent::Paths(_)) {
            return Ok(report);
        }
        let is_requested = row.is_requested(pull) && row.request_id != row.model_state.request_id;
        let (state, stored) = (&mut row.model_state, self.model_findings(target).await?);
        // The files whose earlier findings stay.
        let mut kept: HashSet<_> = request
            .files
            .iter()
            .map(|it| it.path().to_owned())
            .collect();
        let (before, day) = (state.reviewed.len(), self.db.now().seconds() / (24 * 3600));
        let seen = state.split_seen(&mut request, is_requested);
        (state.day, state.runs) = (day, if state.day == day { state.runs } else { 0 });
        (state.request_id, state.notes) = (row.request_id, input.notes);
        // A file that left the change outdates the summary.
        let is_due = !request.files.is_empty() || seen.len() < before;
        let (key, is_counted) = (target.repository.key, is_due && state.failures == 0);
        if kept.is_empty() {
            row.ai_summary.clear();
        } else if is_counted && state.runs >= MODEL_RUNS_PER_DAY {
            report.warnings.push(format!(
                "The model reviews a pull request at most {MODEL_RUNS_PER_DAY} times a day. Run it again tomorrow."
            ));
        } else if is_counted && self.exceeds_review_quota(key, pull).await? {
            report.warnings.push(format!(
                "An author without write access gets at most {CONTRIBUTOR_RUNS_PER_DAY} reviews by the model a day. Run it again tomorrow."
            ));
        } else if is_due {
            // A run counts even if it is interrupted.
            (state.runs, state.types) = (state.runs + u32::from(is_counted), request.types.clone());
            let count = self.set(pull, sql!("model_state", Json(&*state)));
            self.db.execute(count).await?;
            let is_seen = |path: &str| seen.iter().any(|it| it.path() == path);
            let open = Vec::from_iter(
                stored
                    .iter()
                    .filter(|it| it.state == State::Open && is_seen(&it.path)),
            );
            let describe = |it: &&StoredFinding| format!("{}:{}: {}", it.path, it.line, it.title);
            request.open_findings = open.iter().map(describe).collect();
            if !seen.is_empty() {
                request.earlier_summary.clone_from(&row.ai_summary);
            }
            let sent = request
                .files
                .iter()
                .map(|it| (it.path().to_owned(), hash(it)))
                .collect();
            let mut outcome = model.review(request).await;
            state.plan_retry(&mut outcome, self.db.now());
            state.record(&outcome, sent);
            kept.retain(|path| !outcome.reviewed.contains(path));
            if !outcome.summary.is_empty() {
                row.ai_summary = outcome.summary;
            }
            report.findings = outcome.findings;
            report.skipped.extend(outcome.skipped);
            report.warnings.extend(outcome.problems);
            let fixed = Vec::from_iter(outcome.fixed.iter().map(|it| open[*it]));
            state.close(&fixed, &stored, &seen, &mut report);
            kept.retain(|path| fixed.iter().all(|it| it.path != *path));
        }
        self.limit_report(target, stored, &kept, &mut report)
            .await?;
        Ok(report)
    }

    /// Returns the model's findings that are not fixed.
    async fn model_findings(&self, target: &Target) -> Result<Vec<StoredFinding>, DbError> {
        let filter = Filter {
            source: Some(SOURCE.to_owned()),
            is_present: Some(true),
            ..Filter::default()
        };
        let slice = Slice {
            limit: FILES as u32,
            offset: 0,
        };
        let page = self
            .findings
            .list(target.repository.key, target.scope, &filter, slice);
        Ok(page.await?.items)
    }

    /// Makes a report replace the findings outside `kept`, and drops the new ones above the limit.
    async fn limit_report(
        &self,
        target: &Target,
        stored: Vec<StoredFinding>,
        kept: &HashSet<String>,
        report: &mut Report,
    ) -> Result<(), JobError> {
        let key = target.repository.key;
        for finding in &report.findings {
            if let Some(base) = target.base.filter(|_| is_on_removed_line(&finding.rule)) {
                report.commits.insert(finding.fingerprint(), base);
            }
        }
        report.deduplicate();
        let reported = self.findings.fingerprints(target, report).await?;
        let staying = stored.iter().filter(|it| {
            it.state == State::Open
                && (kept.contains(&it.path) || reported.contains(&it.fingerprint))
        });
        let (mut count, before) = (staying.count(), report.findings.len());
        let mut fingerprints = reported.iter();
        report.findings.retain(|_| {
            let fingerprint = fingerprints.next();
            let is_known = stored.iter().any(|it| Some(&it.fingerprint) == fingerprint);
            count += usize::from(!is_known);
            is_known || count <= MODEL_FINDINGS
        });
        if report.findings.len() < before {
            report.warnings.push(format!(
                "Only {MODEL_FINDINGS} open findings of the model are kept."
            ));
        }
        let scans = self.findings.scans(key, target.scope).await?.into_iter();
        let skipped = scans
            .filter(|it| it.source == SOURCE)
            .flat_map(|it| it.skipped);
        let paths = stored
            .into_iter()
            .map(|it| it.path)
            .chain(skipped.map(|it| it.path));
        report.extent = Extent::Paths(paths.filter(|path| !kept.contains(path)).collect());
        report.is_partial = !report.warnings.is_empty();
        Ok(())
    }
}
