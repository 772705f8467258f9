//! The job that has the model review the files whose changes it has not seen.

use domain::{DbError, Slice};
use platform_db::{Batch, sql};
use platform_jobs::{Job, JobError, Progress};
use review_findings::{Extent, Filter, Report, State, StoredFinding, Target};
use review_model::{Model, Outcome, Request};
use review_pulls::Pull;
use scan_core::{Category, Finding};

use super::SOURCE;
use super::background::Input;
use super::input::types;
use super::report::Draft;
use super::state::hash;
use crate::Analyzer;
use crate::analyze::{Publish, RunModel, read_settings};
use crate::limits::{CONTRIBUTOR_RUNS_PER_DAY, FILES, MODEL_RUNS_PER_DAY};
use crate::settings::Skip;
use crate::store::{Json, Row};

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
        let is_again = was_skipped || is_retry;
        let model = match self.model_for(&row, &pull) {
            Ok(model) if self.is_due(&target, &pull, &row, is_again).await? => model,
            _ => return Ok(Progress::Done),
        };
        // The row lacks the settings that only the model needs.
        let (mut settings, error) = read_settings(&target.view, &pull).await?;
        (settings.types, settings.blocking) = (row.settings.types.clone(), row.settings.blocking);
        // The author chooses the title, so it cannot skip a review that could block the merge.
        if types(&settings)
            .iter()
            .any(|it| settings.blocks_on_warning(*it))
        {
            settings.skip.titles.clear();
        }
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

    pub(super) async fn skip_reason(
        &self,
        pull: &Pull,
        skip: &Skip,
    ) -> Result<Option<String>, DbError> {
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

    /// Returns whether a run has work. It waits for the scan of code, whose findings the second pass judges.
    async fn is_due(
        &self,
        target: &Target,
        pull: &Pull,
        row: &Row,
        is_retry: bool,
    ) -> Result<bool, JobError> {
        let revision = row.revision(pull);
        if row.analyzed != revision {
            return Ok(false);
        }
        let overview = Box::pin(self.overview(&target.repository, pull)).await?;
        if overview
            .parts
            .iter()
            .any(|it| ["security", "sast"].contains(&&*it.name) && it.status.is_pending())
        {
            return Ok(false);
        }
        if row.model_reviewed != revision || is_retry {
            return Ok(true);
        }
        let replies = self.replies(pull).await?;
        let handled = &row.model_state.handled_withdrawals;
        Ok(replies
            .iter()
            .any(|(id, it)| it.is_withdrawn && !handled.contains(id)))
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
        let mut replies = self.replies(pull).await?;
        for (id, it) in replies.iter_mut().filter(|it| it.1.is_withdrawn) {
            it.is_withdrawn = row.model_state.handled_withdrawals.insert(*id);
        }
        let mut request = input.request;
        if matches!(input.report.extent, Extent::Paths(_)) {
            return Ok(input.report);
        }
        let is_requested = row.is_requested(pull) && row.request_id != row.model_state.request_id;
        (row.model_state.request_id, row.model_state.notes) = (row.request_id, input.notes);
        let mut draft = Draft::start(self, target, &request.files, input.report).await?;
        request.open_findings = draft.read_replies(row, &replies);
        let state = &mut row.model_state;
        let (before, day) = (state.reviewed.len(), self.db.now().seconds() / (24 * 3600));
        let seen = state.split_seen(&mut request, is_requested);
        (state.day, state.runs) = (day, if state.day == day { state.runs } else { 0 });
        // A file that left the change outdates the summary.
        let is_due = !request.files.is_empty() || seen.len() < before;
        let (key, is_counted) = (target.repository.key, is_due && state.failures == 0);
        if seen.is_empty() && request.files.is_empty() {
            row.ai_summary.clear();
        } else if is_counted && state.runs >= MODEL_RUNS_PER_DAY {
            draft.report.warnings.push(format!(
                "The model reviews a pull request at most {MODEL_RUNS_PER_DAY} times a day. Run it again tomorrow."
            ));
        } else if is_counted && self.exceeds_review_quota(key, pull).await? {
            draft.report.warnings.push(format!(
                "An author without write access gets at most {CONTRIBUTOR_RUNS_PER_DAY} reviews by the model a day. Run it again tomorrow."
            ));
        } else if is_due {
            // A run counts even if it is interrupted.
            (state.runs, state.types) = (state.runs + u32::from(is_counted), request.types.clone());
            self.db
                .execute(self.set(pull, sql!("model_state", Json(&*state))))
                .await?;
            if !seen.is_empty() {
                request.earlier_summary.clone_from(&row.ai_summary);
            }
            let outcome = self.send(model, target, row, request).await?;
            draft.add(target, row, outcome).await?;
        }
        draft.finish(self, target, &mut row.model_state).await
    }

    /// Has the model review a request together with the findings of rules, and records its progress.
    async fn send(
        &self,
        model: &Model,
        target: &Target,
        row: &mut Row,
        mut request: Request,
    ) -> Result<Outcome, DbError> {
        let filter = Filter {
            category: Some(Category::Code),
            ..Filter::default()
        };
        let (state, mut of_rules) = (
            &mut row.model_state,
            self.present_findings(target, filter).await?,
        );
        of_rules.retain(|it| it.state == State::Open && !it.sources.iter().any(|it| it == SOURCE));
        request
            .rule_findings
            .extend(of_rules.iter().cloned().map(|it| Finding {
                path: it.path,
                line: it.line,
                description: it.description,
                ..Finding::new(it.rule, it.category, it.severity, it.title)
            }));
        request.dismissals.splice(
            ..0,
            state
                .withdrawn
                .iter()
                .map(|it| format!("{}: {} (withdrawn)", it.path, it.title)),
        );
        let sent = request
            .files
            .iter()
            .map(|it| (it.path().to_owned(), hash(it)))
            .collect();
        let mut outcome = model.review(request).await;
        state.plan_retry(&mut outcome, self.db.now());
        state.record(&outcome, sent);
        state.advice.retain(|key, _| {
            of_rules
                .iter()
                .any(|it| it.fingerprint == *key && !outcome.reviewed.contains(&it.path))
        });
        state.advice.extend(
            outcome
                .advice
                .drain(..)
                .map(|(index, text)| (of_rules[index].fingerprint.clone(), text)),
        );
        if !outcome.summary.is_empty() {
            row.ai_summary.clone_from(&outcome.summary);
        }
        Ok(outcome)
    }

    /// Returns the matching findings that are not fixed.
    pub(super) async fn present_findings(
        &self,
        target: &Target,
        filter: Filter,
    ) -> Result<Vec<StoredFinding>, DbError> {
        let (filter, slice) = (
            Filter {
                is_present: Some(true),
                ..filter
            },
            Slice {
                limit: FILES as u32,
                offset: 0,
            },
        );
        Ok(self
            .findings
            .list(target.repository.key, target.scope, &filter, slice)
            .await?
            .items)
    }
}
