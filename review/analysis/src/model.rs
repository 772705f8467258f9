//! The job that has the model review the files whose changes it has not seen.

use std::cmp::Reverse;
use std::collections::HashSet;

use domain::tokens::ACTIONS_ACCOUNT;
use domain::{DbError, Slice};
use platform_db::{Batch, SqlBuilder, sql};
use platform_jobs::{Job, JobError, Progress};
use review_findings::{Extent, Filter, Report, State, Target};
use review_model::{Comment, Model, Options, Request, guideline_source};
use review_pulls::Pull;
use scan_core::{Category, ChangedFile, Severity, excerpt};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::analyze::{Publish, RunModel, base_tip, failure};
use crate::limits::{
    EARLIER_COMMENTS, FILES, MODEL_FINDINGS, MODEL_RUNS_PER_DAY, READ_TIMEOUT, TEXT_CHARS,
};
use crate::settings::Settings;
use crate::store::{Json, Row};
use crate::{Analyzer, BOT_ACCOUNT, files};

/// The source of the model's findings.
pub(crate) const SOURCE: &str = "model";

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
}

fn types(settings: &Settings) -> Vec<Category> {
    let mut types = vec![
        Category::Style,
        Category::Logic,
        Category::Code,
        Category::Architecture,
    ];
    types.retain(|category| settings.level(*category, Severity::Medium).is_some());
    types
}

/// Hashes the changes of a file. Added lines count with their numbers, which findings refer to.
fn hash(file: &ChangedFile) -> String {
    let mut hash = Sha256::new_with_prefix(file.path());
    if let Some(old) = &file.old {
        file.removed
            .lines()
            .for_each(|line| hash.update(format!("\n-{}", old.line(line))));
    }
    if let Some(new) = &file.new {
        file.added
            .lines()
            .for_each(|line| hash.update(format!("\n{line}+{}", new.line(line))));
    }
    format!("{:x}", hash.finalize())[..32].to_owned()
}

/// Reads the changes with added lines and the base branch's guidelines.
async fn read_request(target: &Target, pull: &Pull, settings: &Settings) -> (Request, Report) {
    let (tip, choices) = (base_tip(&target.view, pull), &settings.llm_config);
    let sources = settings.knowledge_sources.iter();
    let mut request = Request {
        repository: target.repository.full_name(),
        repository_id: target.repository.key.0,
        is_private: !target.repository.is_public(),
        title: pull.issue.title.clone(),
        types: types(settings),
        knowledge_sources: sources.map(|it| it.as_str().to_owned()).collect(),
        options: Options {
            model: choices.model.clone(),
            temperature: choices.temperature.map(|it| it.0),
            max_tokens: choices.max_tokens.map(|it| it.0),
        },
        ..Request::default()
    };
    let (subject, settings) = (target.clone(), settings.clone());
    let read = target.view.run_with_timeout(READ_TIMEOUT, move |services| {
        let mut report = Report::default();
        (request.files, _) = files::changes(services, &subject, &settings, &mut report)?;
        request.files.retain(|file| !file.added.is_empty());
        request.guidelines = files::documents(services, &tip, |path| {
            guideline_source(path)
                .is_some_and(|it| request.knowledge_sources.iter().any(|own| own == it))
        })?;
        Ok((request, report))
    });
    read.await
        .unwrap_or_else(|error| (Request::default(), failure(&error)))
}

impl Analyzer {
    /// Returns the model, or a sentence that says why it does not review a pull request.
    pub(crate) fn model_for(&self, row: &Row, pull: &Pull) -> Result<&Model, &'static str> {
        let model = self
            .model
            .as_ref()
            .ok_or("No model is configured on this server.")?;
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
        let Ok(_permit) = self.model_permits.try_acquire() else {
            return self.postpone(RunModel(key, number)).await;
        };
        let Some((target, pull)) = Box::pin(self.target(key, number)).await? else {
            return Ok(Progress::Done);
        };
        let mut row = self.row(&pull).await?;
        let revision = row.revision(&pull);
        let is_due = row.analyzed == revision && row.model_reviewed != revision;
        let Some(model) = self.model_for(&row, &pull).ok().filter(|_| is_due) else {
            return Ok(Progress::Done);
        };
        let report = Box::pin(self.review_changes(model, &target, &pull, &mut row)).await?;
        self.findings.record(&target, SOURCE, report).await?;
        let names = "model_reviewed, model_state, ai_summary";
        batch.push(self.set(
            &pull,
            sql!(names, revision, Json(row.model_state), row.ai_summary),
        ));
        Publish(key, number).enqueue(db, &mut batch)?;
        db.execute(batch).await?;
        Ok(Progress::Done)
    }

    /// Sends the unseen changes to the model, and updates its state and its summary in `row`.
    async fn review_changes(
        &self,
        model: &Model,
        target: &Target,
        pull: &Pull,
        row: &mut Row,
    ) -> Result<Report, DbError> {
        let (mut request, mut report) = read_request(target, pull, &row.settings).await;
        if matches!(report.extent, Extent::Paths(_)) {
            return Ok(report);
        }
        let state = &mut row.model_state;
        let hashes = Vec::from_iter(
            request
                .files
                .iter()
                .map(|it| (it.path().to_owned(), hash(it))),
        );
        let is_wider = request.types.iter().any(|it| !state.types.contains(it));
        state
            .reviewed
            .retain(|seen| !is_wider && hashes.iter().any(|it| it.1 == *seen));
        request
            .files
            .retain(|file| !state.reviewed.contains(&hash(file)));
        let day = self.db.now().seconds() / (24 * 3600);
        (state.day, state.runs) = (day, if state.day == day { state.runs } else { 0 });
        // The files whose earlier findings stay.
        let mut kept: HashSet<String> = hashes.iter().map(|it| it.0.clone()).collect();
        if !request.files.is_empty() && state.runs >= MODEL_RUNS_PER_DAY {
            report.warnings.push(format!(
                "The model reviews a pull request at most {MODEL_RUNS_PER_DAY} times a day. Run it again tomorrow."
            ));
        } else if !request.files.is_empty() {
            // A run counts even if it is interrupted.
            (state.runs, state.types) = (state.runs + 1, request.types.clone());
            let count = self.set(pull, sql!("model_state", Json(&*state)));
            self.db.execute(count).await?;
            request.comments = self.earlier_comments(pull, &request.files).await?;
            let outcome = Box::pin(model.review(request)).await;
            // The summary of a few files does not replace that of the whole change.
            if !outcome.summary.is_empty()
                && (state.reviewed.is_empty() || row.ai_summary.is_empty())
            {
                row.ai_summary = excerpt(&outcome.summary, 2 * TEXT_CHARS);
            }
            let reviewed = hashes
                .into_iter()
                .filter(|it| outcome.reviewed.contains(&it.0));
            for (path, hash) in reviewed {
                kept.remove(&path);
                state.reviewed.insert(hash);
            }
            (state.name, report.findings) = (outcome.model, outcome.findings);
            report.skipped.extend(outcome.skipped);
            report.warnings.extend(outcome.problems);
        }
        self.limit_report(target, &kept, &mut report).await?;
        Ok(report)
    }

    /// Makes a report replace the findings outside `kept`, and drops the new ones above the limit.
    async fn limit_report(
        &self,
        target: &Target,
        kept: &HashSet<String>,
        report: &mut Report,
    ) -> Result<(), DbError> {
        let filter = Filter {
            source: Some(SOURCE.to_owned()),
            is_present: Some(true),
            ..Filter::default()
        };
        let (key, slice) = (
            target.repository.key,
            Slice {
                limit: FILES as u32,
                offset: 0,
            },
        );
        let stored = self
            .findings
            .list(key, target.scope, &filter, slice)
            .await?
            .items;
        let reported: HashSet<_> = report.findings.iter().map(|it| it.fingerprint()).collect();
        let staying = stored.iter().filter(|it| {
            it.state == State::Open
                && (kept.contains(&it.path) || reported.contains(&it.fingerprint))
        });
        let (mut count, before) = (staying.count(), report.findings.len());
        report.findings.sort_by_key(|it| Reverse(it.severity));
        report.findings.retain(|finding| {
            let fingerprint = finding.fingerprint();
            let is_known = stored.iter().any(|it| it.fingerprint == fingerprint);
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

    /// Returns people's published comments on the first files, newest first.
    async fn earlier_comments(
        &self,
        pull: &Pull,
        files: &[ChangedFile],
    ) -> Result<Vec<Comment>, DbError> {
        let select = sql!(
            format!(
                "SELECT t.path, substr(c.body, 1, {TEXT_CHARS}) AS body FROM review_threads t \
                 JOIN review_comments c ON c.thread_id = t.id JOIN reviews r ON r.id = c.review_id \
                 WHERE t.repository_id = $1 AND r.sequence > 0 AND r.author_id NOT IN ($2, $3)"
            ),
            pull.issue.repository_id,
            BOT_ACCOUNT,
            ACTIONS_ACCOUNT
        );
        let query = SqlBuilder::new(select)
            .push_in("AND t.path", files.iter().take(100).map(ChangedFile::path))
            .push(sql!("ORDER BY c.created DESC LIMIT $1", EARLIER_COMMENTS))
            .build();
        let rows: Vec<(String, String)> = self.db.fetch_all(query).await?;
        Ok(Vec::from_iter(
            rows.into_iter().map(|(path, body)| Comment { path, body }),
        ))
    }
}
