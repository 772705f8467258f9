//! One run of the scanners that are due in a scope.
//!
//! A short run writes only its results. Until then the rows name the previous commit, so gates stay closed.

use std::pin::pin;

use domain::DbError;
use frontend_core::error::{error_chain, public_message};
use git_id::ObjectId;
use git_store::ViewError;
use platform_db::Batch;
use platform_jobs::JobError;

use crate::limits::{SCAN_TIME, SHORT_SCAN_TIME};
use crate::record::PreparedReport;
use crate::recorder::Recorder;
use crate::{Policy, ScanStatus, Scanner, Scope, Target};

/// A scanner whose last scan is out of date.
pub(crate) struct Due<'a> {
    pub(crate) scanner: &'a dyn Scanner,
    pub(crate) version: String,
    /// The commit that this version last scanned whole.
    pub(crate) scanned: Option<ObjectId>,
}

/// The scans of a run that have ended.
pub(crate) struct Run<'a> {
    pub(crate) recorder: Recorder<'a>,
    /// The reports that the recorder has not seen yet.
    reports: Vec<PreparedReport>,
    /// The sources whose result it has.
    pub(crate) ended: Vec<(String, ScanStatus)>,
    /// Whether a scan failed that may succeed another time.
    pub(crate) should_retry: bool,
}

impl Due<'_> {
    #[boxed::future]
    async fn scan(&self, target: &Target, policy: &Policy) -> Result<PreparedReport, JobError> {
        let mut target = target.clone();
        if target.scope == Scope::DefaultBranch {
            // After a force-push, the commit may have been pruned.
            let objects = target.view.objects().await?;
            target.base = self.scanned.filter(|commit| objects.contains(commit));
        }
        let report = self.scanner.scan(&target, policy).await?;
        let (source, version) = (self.scanner.source(), self.version.clone());
        Ok(PreparedReport::new(&target, source, version, report))
    }
}

impl<'a> Run<'a> {
    pub(crate) fn new(recorder: Recorder<'a>) -> Self {
        Self {
            recorder,
            reports: Vec::new(),
            ended: Vec::new(),
            should_retry: false,
        }
    }

    /// Runs the scanners in order. The caller commits the recorder afterwards.
    #[boxed::future]
    pub(crate) async fn scan(&mut self, due: &[Due<'a>], policy: &Policy) -> Result<(), DbError> {
        let (findings, target) = (self.recorder.findings, self.recorder.target);
        let clock = &findings.db.runtime().clock;
        let mut long = clock.sleep(SHORT_SCAN_TIME);
        for (index, next) in due.iter().enumerate() {
            let mut scan = pin!(async {
                tokio::select! {
                    result = next.scan(target, policy) => result,
                    () = clock.sleep(SCAN_TIME) => Err(ViewError::TimedOut.into()),
                }
            });
            let early = tokio::select! {
                biased;
                result = &mut scan => Some(result),
                () = &mut long => None,
            };
            let result = match early {
                Some(result) => result,
                None => {
                    let (result, shown) = tokio::join!(scan, self.show_progress(&due[index..]));
                    shown?;
                    long = clock.sleep(SHORT_SCAN_TIME);
                    result
                }
            };
            match result {
                Ok(report) => self.reports.push(report),
                Err(error) => self.conclude(next.scanner.source(), Err(error))?,
            }
        }
        self.record_reports().await
    }

    /// Commits the results so far, and shows the first of the other scans as running.
    #[boxed::future]
    pub(crate) async fn show_progress(&mut self, rest: &[Due<'a>]) -> Result<(), DbError> {
        self.record_reports().await?;
        let mut batch = Batch::new();
        for (index, due) in rest.iter().enumerate() {
            let status = match index {
                0 => ScanStatus::Scanning,
                _ => ScanStatus::Queued,
            };
            batch.push(self.recorder.status(due.scanner.source(), status));
        }
        self.recorder.commit(batch).await
    }

    /// The reports that change no finding go first, so that they share the batch of one that does.
    #[boxed::future]
    async fn record_reports(&mut self) -> Result<(), DbError> {
        let (findings, mut changing) = (self.recorder.findings, Vec::new());
        for report in std::mem::take(&mut self.reports) {
            let result = match findings.plan(&report, false).await {
                Ok(plan) if plan.changes.is_empty() => {
                    self.recorder.complete(&report, Some(plan)).await
                }
                Ok(plan) => {
                    // The changes of the first one outdate the plans of the others.
                    let plan = changing.is_empty().then_some(plan);
                    changing.push((report, plan));
                    continue;
                }
                Err(error) => Err(error),
            };
            self.conclude(&report.source, result)?;
        }
        for (report, plan) in changing {
            let result = self.recorder.complete(&report, plan).await;
            self.conclude(&report.source, result)?;
        }
        Ok(())
    }

    /// Notes the end of a scan, and hands its failure to the recorder.
    fn conclude(&mut self, source: &str, result: Result<(), JobError>) -> Result<(), DbError> {
        let Err(error) = result else {
            self.ended.push((source.to_owned(), ScanStatus::Completed));
            return Ok(());
        };
        self.ended.push((source.to_owned(), ScanStatus::Failed));
        let key = self.recorder.target.repository.key;
        tracing::warn!(repo.key = %key, source, error = %error_chain(&*error), "a scan failed");
        let (message, should_retry) = match (
            error.downcast_ref::<ViewError>(),
            error.downcast_ref::<DbError>(),
        ) {
            (Some(ViewError::TimedOut), _) => {
                ("The scan exceeded its time limit.".to_owned(), false)
            }
            (Some(ViewError::TooLarge(limit)), _) => (limit.to_string(), false),
            (Some(error), _) => (public_message(error), true),
            (_, Some(error)) => (public_message(error), true),
            _ => (error.to_string(), true),
        };
        self.should_retry |= should_retry;
        self.recorder.fail(source, &message)
    }
}
