//! Starting a review, and the job that analyses a pull request without a model.

use std::collections::HashSet;
use std::sync::Arc;

use domain::permissions::Reason;
use domain::{DbError, Repository, RepositoryKey, Unit, Viewer, audit};
use frontend_core::error::public_message;
use git_id::{ObjectId, RefName};
use git_pack::ReadError;
use git_services::Services;
use git_store::{View, ViewError};
use platform_db::{Batch, sql};
use platform_jobs::{Job, JobError, Progress};
use review_findings::{Extent, Report, Scope, Target};
use review_pulls::{MergeBaseMoved, Pull};
use scan_core::{Category, excerpt};
use scan_quality::{Analysis, CoverageDelta, Thresholds};
use serde::{Deserialize, Serialize};
use tracker_core::{Change, IssueChanged, TrackerError};
use utoipa::ToSchema;

use crate::coverage::Reports;
use crate::libraries::library_paths;
use crate::limits::{LISTED_CHANGES, READ_TIMEOUT, TEXT_CHARS};
use crate::settings::{ReviewType, Settings};
use crate::store::Json;
use crate::{Analyzer, ConfigError, files};

/// The source of the findings of the analysis.
pub(crate) const SOURCE: &str = "analysis";

/// The default of `test_coverage_min`.
const COVERAGE_MIN: f64 = 80.0;

/// Defines jobs on a pull request, of which one of each kind runs at a time.
macro_rules! pull_jobs {
    ($($job:ident = $name:literal),+) => {$(
        #[derive(Serialize, Deserialize)]
        pub(crate) struct $job(pub(crate) RepositoryKey, pub(crate) u64);

        impl Job for $job {
            const NAME: &'static str = $name;
            const TIMEOUT: std::time::Duration = std::time::Duration::from_secs(20 * 60);

            fn owner(&self) -> Option<platform_db::Statement> {
                Some(self.0.owner_query())
            }

            fn dedup_key(&self) -> Option<String> {
                Some(format!("{}/{}", self.0, self.1))
            }
        }
    )+};
}

pull_jobs!(
    Analyze = "review.analyze",
    RunModel = "review.model",
    Publish = "review.publish"
);

/// The choices of a request for a review.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(default)]
#[schema(as = AiReviewOption)]
pub struct ReviewRequest {
    /// The types of findings to report until the next push or request; by default all. A blocking review
    /// still reports every error. Without write access, `security` is always added.
    #[schema(value_type = Vec<String>)]
    review_types: Vec<ReviewType>,
    /// Whether findings become comments in this pull request from now on. Needs write access.
    auto_comment: Option<bool>,
    /// Whether this pull request gets the status `devflow/code-review` from now on. Needs write access.
    blocking: Option<bool>,
}

/// Returns the tip of a pull request's base branch.
pub(crate) fn base_tip(view: &View, pull: &Pull) -> ObjectId {
    let name = RefName::branch(&pull.base_branch).ok();
    let tip = name.and_then(|name| Some(view.refs().get(&name)?.id));
    tip.unwrap_or(pull.analysis.base)
}

pub(crate) async fn read_settings(
    view: &View,
    pull: &Pull,
) -> Result<(Settings, Option<ConfigError>), ViewError> {
    let (tip, merge_base, head) = (base_tip(view, pull), pull.analysis.merge_base, pull.head());
    view.run(move |services| crate::base_settings::read(services, &tip, &merge_base, &head))
        .await
}

fn is_document(path: &str) -> bool {
    let extension = path.rsplit_once('.').map_or("", |(_, it)| it);
    ["md", "markdown", "mdx", "rst", "adoc"].contains(&&*extension.to_lowercase())
}

fn examine(
    services: &dyn Services,
    target: &Target,
    settings: &Settings,
    coverage: &Reports,
    packages: &[(String, String)],
) -> Result<(Report, Analysis, Option<CoverageDelta>), ReadError> {
    let (mut report, limits, default) = (
        Report::default(),
        settings.thresholds,
        Thresholds::default(),
    );
    let (changed, paths) = files::changes(services, target, settings, &mut report)?;
    let minimum = limits.test_coverage_min.map_or(COVERAGE_MIN, |it| it.0);
    let (delta, uncovered) = coverage.compare(&changed, minimum).unzip();
    let libraries = library_paths(services, target, settings, &changed, packages)?;
    let is_library = |path: &str| libraries.contains(path);
    let documents = match libraries.is_empty() {
        true => Vec::new(),
        false => files::documents(services, &target.commit, is_document)?,
    };
    let thresholds = Thresholds {
        complexity_max: limits
            .complexity_max
            .map_or(default.complexity_max, |it| it.0),
        function_length_max: limits
            .function_length_max
            .map_or(default.function_length_max, |it| it.0),
    };
    let mut analysis = scan_quality::analyze(&changed, &documents, &paths, thresholds, &is_library);
    report.skipped.append(&mut analysis.skipped);
    report.warnings.append(&mut analysis.warnings);
    report.findings.append(&mut analysis.findings);
    report.findings.extend(uncovered.into_iter().flatten());
    analysis.breaking_changes.truncate(LISTED_CHANGES);
    analysis.notes.truncate(LISTED_CHANGES);
    let texts = analysis.breaking_changes.iter_mut().flat_map(|it| {
        [&mut it.path, &mut it.name, &mut it.before]
            .into_iter()
            .chain(&mut it.after)
    });
    for text in texts.chain(&mut analysis.notes) {
        *text = excerpt(text, TEXT_CHARS);
    }
    Ok((report, analysis, delta))
}

impl Analyzer {
    /// Starts another review, as a writer or as the author of the pull request.
    #[boxed::future]
    pub async fn request(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
        request: ReviewRequest,
    ) -> Result<(), TrackerError> {
        let permissions = pull.issue.permissions(viewer, repository);
        let may_choose = permissions.manage && viewer.user().is_some_and(|it| it.job.is_none());
        let choices = [
            ("auto_comment", request.auto_comment),
            ("blocking", request.blocking),
        ];
        if !permissions.edit || !may_choose && choices.iter().any(|it| it.1.is_some()) {
            return Err(TrackerError::Forbidden(Reason::NotPermitted));
        }
        let (settings, _) =
            read_settings(&View::open(&self.state().git, repository).await?, pull).await?;
        let refuse = |field, message: &str| Err(TrackerError::invalid(field, message));
        if !pull.is_open() {
            return refuse("index", "the pull request is closed");
        } else if !settings.enabled {
            return refuse(
                "index",
                "the base branch's code-review.yml has `enabled: false`",
            );
        } else if settings.blocking && request.blocking == Some(false) {
            return refuse(
                "blocking",
                "`blocking`: the base branch's code-review.yml requires it",
            );
        }
        let (key, number, mut types) = (repository.key, pull.number(), Vec::new());
        // An author without write access cannot hide security findings from the reviewers.
        let is_limited = !may_choose && !request.review_types.is_empty();
        let security = is_limited.then(|| ReviewType(Category::Code.review_type().to_owned()));
        for name in request.review_types.into_iter().chain(security) {
            if !types.contains(&name) {
                types.push(name);
            }
        }
        let (id, head) = (self.db.new_id(), pull.head().to_string());
        let columns = sql!(
            "request_id, requested_sha, review_types",
            id,
            head,
            Json(types)
        );
        let mut batch = Batch::from(self.set(pull, columns));
        for (name, value) in choices.into_iter().filter_map(|it| Some((it.0, it.1?))) {
            let event = audit::Event::for_repository("review.configure", repository);
            batch.push(
                event
                    .detail("pull", number)
                    .detail(name, value)
                    .statement(&self.db),
            );
            batch.push(self.set(pull, sql!(name, value)));
        }
        Analyze(key, number).enqueue(&self.db, &mut batch)?;
        self.findings
            .request_scan(&mut batch, key, Scope::Pull(number))?;
        self.db.execute(batch).await?;
        Ok(())
    }

    pub(crate) async fn enqueue(&self, job: impl Job) -> Result<(), DbError> {
        let mut batch = Batch::new();
        job.enqueue(&self.db, &mut batch)?;
        self.db.execute(batch).await.map(drop)
    }

    /// Returns false for a comment while there is no model to answer it.
    pub(crate) async fn may_react(self, event: IssueChanged) -> Result<bool, JobError> {
        Ok(self.model.get().is_some() || !matches!(event.change, Change::Commented))
    }

    pub(crate) async fn issue_changed(self, event: IssueChanged) -> Result<Progress, JobError> {
        use Change::{BaseChanged, Closed, DraftChanged, HeadPushed, Merged, Opened, Reopened};
        Box::pin(self.conversation_changed(&event)).await?;
        let has_ended = matches!(event.change, Closed { .. } | Merged { .. });
        let is_due = matches!(
            event.change,
            Opened | Reopened | HeadPushed { .. } | BaseChanged { .. } | DraftChanged { .. }
        );
        if event.is_pull
            && (is_due || has_ended)
            && let Some(pull) = self.reviews.pulls.by_id(event.issue).await?
        {
            match is_due {
                true => {
                    self.enqueue(Analyze(event.repository, pull.number()))
                        .await?
                }
                false => {
                    self.enqueue(Publish(event.repository, pull.number()))
                        .await?
                }
            }
        }
        Ok(Progress::Done)
    }

    pub(crate) async fn merge_base_moved(
        self,
        event: MergeBaseMoved,
    ) -> Result<Progress, JobError> {
        self.enqueue(Analyze(event.repository, event.number))
            .await?;
        Ok(Progress::Done)
    }

    /// Loads a job's pull request, unless its repository is gone or has none any more.
    pub(crate) async fn load(
        &self,
        key: RepositoryKey,
        number: u64,
    ) -> Result<Option<(Repository, Pull)>, DbError> {
        let repository = self.state().forge.repositories.by_key(key).await?;
        let Some(repository) = repository.filter(|it| it.has_unit(Unit::Pulls)) else {
            return Ok(None);
        };
        let pull = self.reviews.pulls.find(&repository, number).await?;
        Ok(pull.map(|pull| (repository, pull)))
    }

    /// Like [`Self::load`] for an open pull request, with its changes.
    pub(crate) async fn target(
        &self,
        key: RepositoryKey,
        number: u64,
    ) -> Result<Option<(Target, Pull)>, JobError> {
        let Some((repository, pull)) = self.load(key, number).await?.filter(|it| it.1.is_open())
        else {
            return Ok(None);
        };
        let target = Target {
            view: Arc::new(View::open(&self.state().git, &repository).await?),
            repository,
            scope: Scope::Pull(number),
            commit: pull.head(),
            base: Some(pull.analysis.merge_base),
        };
        Ok(Some((target, pull)))
    }

    pub(crate) async fn analyze(self, Analyze(key, number): Analyze) -> Result<Progress, JobError> {
        let Some((target, pull)) = Box::pin(self.target(key, number)).await? else {
            return Ok(Progress::Done);
        };
        let (db, row) = (&self.db, self.row(&pull).await?);
        let (revision, (settings, error)) = (
            row.revision(&pull),
            read_settings(&target.view, &pull).await?,
        );
        let columns = sql!(
            "started, settings, config_error",
            revision,
            Json(&settings),
            Json(error)
        );
        let mut batch = Batch::from(self.set(&pull, columns));
        if settings.blocking || row.settings.blocking {
            Publish(key, number).enqueue(db, &mut batch)?;
        }
        db.execute(batch).await?;
        if !settings.enabled {
            return Ok(Progress::Done);
        }
        let coverage = Box::pin(self.coverage(&pull)).await?;
        let (subject, packages) = (target.clone(), self.packages(&target.repository).await?);
        let work = target.view.run_with_timeout(READ_TIMEOUT, move |services| {
            examine(services, &subject, &settings, &coverage, &packages)
        });
        let result = work.await;
        let has_failed = result.is_err();
        let (report, analysis, delta) =
            result.unwrap_or_else(|error| (failure(&error), Analysis::default(), None));
        self.findings.record(&target, SOURCE, report).await?;
        let columns = sql!(
            "analyzed, analysis_version, has_failed, complexity_score, complexity_delta, breaking_changes, notes, \
             test_coverage_delta",
            revision,
            env!("CARGO_PKG_VERSION"),
            has_failed,
            analysis.complexity_score,
            analysis.complexity_delta,
            Json(analysis.breaking_changes),
            Json(analysis.notes),
            Json(delta)
        );
        let mut batch = Batch::from(self.set(&pull, columns));
        Publish(key, number).enqueue(db, &mut batch)?;
        if self.model.get().is_some() && row.model_reviewed != revision {
            RunModel(key, number).enqueue(db, &mut batch)?;
        }
        db.execute(batch).await?;
        // The side bar shows these on every visit, and can do without them.
        if row.analyzed != revision
            && let Ok(reviewers) = self.suggestions.reviewers(&target.repository, &pull).await
        {
            let ids = Vec::from_iter(reviewers.iter().map(|it| it.user.id));
            let statement = self.set(&pull, sql!("reviewers", Json(ids)));
            db.execute(statement).await?;
        }
        Ok(Progress::Done)
    }
}

/// Returns the report of a part whose files could not be read. It keeps the earlier findings.
pub(crate) fn failure(error: &ViewError) -> Report {
    Report {
        warnings: vec![public_message(error)],
        is_partial: true,
        extent: Extent::Paths(HashSet::new()),
        ..Report::default()
    }
}
