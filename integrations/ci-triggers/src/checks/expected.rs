//! Lists the checks of the base branch's workflows, and finds those that a path filter leaves out.
//!
//! Only the base's files are read, so a pull request cannot skip a check by changing a workflow.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::{Arc, LazyLock};

use ci_engine::{Run, UNKNOWN_TEXT, predict_job_names, status_context};
use ci_workflow::Workflow;
use domain::Repository;
use frontend_content::{SizedCache, Weight, sized_cache};
use git_id::ObjectId;
use git_store::{View, ViewError};
use review_merge::{CheckSubject, MergeError};
use review_protection::{CheckName, ExpectedCheck};

use super::{has_passed, is_run_of, latest_runs};
use crate::Triggers;
use crate::diff::{Diff, Start};
use crate::limits::{EXPECTED_CHECKS, EXPECTED_CHECKS_CACHE_BYTES};
use crate::source::{Query, Source};

static CACHE: LazyLock<SizedCache<Change, Forecast>> =
    LazyLock::new(|| sized_cache(EXPECTED_CHECKS_CACHE_BYTES));

/// Everything that decides which workflows a subject starts.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Change {
    /// The commit that has the workflows.
    base: ObjectId,
    /// The commits between which the files differ.
    range: [ObjectId; 2],
    /// The events that report on it, each with the branch that its filter sees.
    events: Vec<(&'static str, String)>,
}

/// The checks that one workflow reports for one event.
#[derive(Debug)]
struct Report {
    path: String,
    event: &'static str,
    checks: Vec<ExpectedCheck>,
}

/// The reports of a change. It is empty if no workflow is filtered out.
#[derive(Debug, Default)]
struct Forecast(Vec<Report>);

impl Weight for Forecast {
    fn weight(&self) -> usize {
        let checks = self.0.iter().flat_map(|report| &report.checks);
        checks.map(|it| 256 + 2 * it.context.known_bytes()).sum()
    }
}

impl Change {
    fn of(subject: CheckSubject<'_>) -> Self {
        let pull = subject.pull;
        let mut events = vec![
            ("pull_request", pull.base_branch.clone()),
            ("pull_request_target", pull.base_branch.clone()),
        ];
        events.extend((!pull.is_from_fork()).then(|| ("push", pull.head_branch.clone())));
        events.extend(
            subject
                .group
                .map(|_| ("merge_group", pull.base_branch.clone())),
        );
        let (base, start) = match subject.group {
            Some(group) => (group.parent, group.parent),
            None => (pull.analysis.base, pull.analysis.merge_base),
        };
        Self {
            base,
            range: [start, subject.commit()],
            events,
        }
    }

    /// Applies the filters of the base's workflows. Returns `None` if the changed files cannot be listed.
    async fn forecast(&self, source: &Arc<Source>) -> Result<Option<Forecast>, ViewError> {
        let (mut started, mut filters) = (Vec::new(), Vec::new());
        for (index, file) in source.files.iter().enumerate() {
            for (event, branch) in &self.events {
                let query = Query {
                    event,
                    branch: Some(branch),
                    ..Query::default()
                };
                if let Some(trigger) = file.trigger(event).filter(|it| query.matches(it)) {
                    started.push((index, *event));
                    filters.push(trigger.paths.clone());
                }
            }
        }
        if filters.iter().all(Option::is_none) {
            return Ok(Some(Forecast::default()));
        }
        let diff = Diff {
            start: Start::MergeBase(self.range[0]),
            tip: self.range[1],
        };
        let passes = diff.passes(&source.view, filters).await?;
        if !passes.contains(&false) {
            return Ok((!passes.is_empty()).then(Forecast::default));
        }
        let shared = Arc::clone(source);
        let list = source
            .view
            .read(move |_| Ok(Some(Forecast::new(&shared, &started, &passes))));
        list.await
    }
}

impl Forecast {
    /// Names the checks of each file and event in `started`. `passes` has the results of their path filters.
    fn new(source: &Source, started: &[(usize, &'static str)], passes: &[bool]) -> Self {
        let parsed = Vec::from_iter(source.files.iter().map(|file| {
            let workflow = Workflow::parse(&file.content).unwrap_or_default();
            (file.path.as_str(), workflow)
        }));
        let (mut reports, mut count) = (Vec::new(), 0);
        for (&(index, event), is_started) in started.iter().zip(passes) {
            let file = &source.files[index];
            let jobs = predict_job_names(&parsed[index].1, &parsed);
            count += jobs.len();
            if count > EXPECTED_CHECKS {
                return Self::default();
            }
            let names = jobs.iter().map(|job| Some(job.as_str())).chain([None]);
            let checks = names.filter_map(|job| {
                Some(ExpectedCheck {
                    context: CheckName::new(&status_context(&file.name, job, event)?, UNKNOWN_TEXT),
                    job_name: job.map(|job| CheckName::new(job, UNKNOWN_TEXT)),
                    is_filtered_out: !is_started,
                })
            });
            reports.push(Report {
                path: file.path.clone(),
                event,
                checks: checks.collect(),
            });
        }
        Self(reports)
    }

    /// Returns the checks, corrected by the runs that exist.
    fn checks(&self, runs: &[&Run]) -> Vec<ExpectedCheck> {
        let mut all = Vec::new();
        for report in &self.0 {
            let own = || runs.iter().filter(|run| run.path == report.path);
            // The pull request's own version of a workflow may have started, and has to pass then.
            let is_unsettled = own().any(|run| !has_passed(run));
            // A run that has passed has reported all names that could not be predicted.
            let is_done = !is_unsettled && own().any(|run| run.event == report.event);
            let checks = report.checks.iter();
            let checks =
                checks.filter(|it| !is_done || it.is_filtered_out || it.context.is_known());
            all.extend(checks.map(|check| ExpectedCheck {
                is_filtered_out: check.is_filtered_out && !is_unsettled,
                ..check.clone()
            }));
        }
        all
    }
}

/// Returns the expected checks of each subject; none where no workflow is filtered out.
pub(super) async fn load(
    triggers: &Triggers,
    repository: &Repository,
    subjects: &[CheckSubject<'_>],
) -> Result<Vec<Vec<ExpectedCheck>>, MergeError> {
    if !triggers.is_active(repository) {
        return Ok(vec![Vec::new(); subjects.len()]);
    }
    let view = Arc::new(View::open(&triggers.state.git, repository).await?);
    let (mut sources, mut forecasts) = (HashMap::new(), Vec::new());
    for subject in subjects {
        let change = Change::of(*subject);
        let mut forecast = CACHE.get(&change);
        if forecast.is_none() {
            if let Entry::Vacant(entry) = sources.entry(change.base) {
                entry.insert(Source::read(&view, "", change.base).await?.map(Arc::new));
            }
            if let Some(source) = &sources[&change.base]
                && let Some(new) = change.forecast(source).await?.map(Arc::new)
            {
                CACHE.insert(change, Arc::clone(&new));
                forecast = Some(new);
            }
        }
        forecasts.push(forecast.unwrap_or_default());
    }
    let runs = match forecasts.iter().all(|it| it.0.is_empty()) {
        true => Vec::new(),
        false => latest_runs(triggers, repository, subjects).await?,
    };
    let checks = subjects.iter().zip(forecasts).map(|(subject, forecast)| {
        forecast.checks(&Vec::from_iter(
            runs.iter().filter(|run| is_run_of(run, *subject)),
        ))
    });
    Ok(checks.collect())
}
