//! The jobs that keep the scans of default branches and pull requests up to date.

use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use domain::accounts::OwnedData;
use domain::repositories::PurgeStep;
use domain::{DbError, RepositoryKey};
use frontend_core::Module;
use frontend_core::content_purge::ContentPurgeStep;
use frontend_core::purge_steps::rows_step;
use git_store::View;
use platform_db::{Batch, Schema, SqlBuilder, sql};
use platform_jobs::{Job, JobError, Progress, RefsPushed, Registry, RepositoryChanged, Schedule};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use review_pulls::{Pulls, UPDATE_BRANCH_PREFIX};
use tracker_core::{Change, IssueChanged};

use crate::jobs::{DailySweep, ScanBranch, ScanScope, Sweep};
use crate::limits::RETRY_SECONDS;
use crate::recorder::Recorder;
use crate::run::{Due, Run};
use crate::{Findings, Policy, Report, Scan, ScanStatus, Scope, Target, schema};

/// The number of repositories that one run of a sweep requests scans for.
const SWEEP_BATCH: u32 = 20;

/// A scanner that the server runs on default branches and pull requests.
#[async_trait]
pub trait Scanner: Debug + Send + Sync {
    /// Returns the stored name of the source, such as `sast`.
    fn source(&self) -> &str;

    /// Returns a text that changes whenever the same commit could give other findings, as with new rules or
    /// advisories. The next scan is then a whole one.
    async fn version(&self, policy: &Policy) -> Result<String, JobError>;

    /// Like [`Self::version`], for inputs that only this target has, such as uploads.
    async fn inputs_version(&self, _target: &Target) -> Result<String, JobError> {
        Ok(String::new())
    }

    /// Scans the target. It is cancelled after 15 minutes. Users see the message of an error.
    async fn scan(&self, target: &Target, policy: &Policy) -> Result<Report, JobError>;
}

/// The tables of findings and the jobs that run scanners.
#[derive(Clone, Debug)]
pub struct ScanModule {
    findings: Findings,
    pulls: Pulls,
    scanners: Arc<[Arc<dyn Scanner>]>,
    scans: Family<[(&'static str, String); 2], Counter>,
}

impl ScanModule {
    /// Creates the module. The scanners run in order, so quick ones should come first.
    pub fn new(findings: &Findings, pulls: &Pulls, scanners: Vec<Arc<dyn Scanner>>) -> Self {
        Self {
            findings: findings.clone(),
            pulls: pulls.clone(),
            scanners: scanners.into(),
            scans: Family::default(),
        }
    }

    /// Returns the current commit of a scope, unless it has none or is closed.
    async fn target(&self, job: &ScanScope) -> Result<Option<(Target, Policy)>, JobError> {
        let state = &self.findings.state;
        let Some(repository) = state.forge.repositories.by_key(job.repository).await? else {
            return Ok(None);
        };
        let policy = self.findings.policy(&repository).await?;
        if !policy.scanning {
            return Ok(None);
        }
        let pull = match job.scope {
            Scope::DefaultBranch => None,
            Scope::Pull(number) => match self.pulls.find(&repository, number).await? {
                Some(pull) if pull.is_open() => Some(pull),
                _ => return Ok(None),
            },
        };
        // The view is opened last, so that it has the pull request's commits.
        let mut view = Arc::new(View::open(&state.git, &repository).await?);
        if let Some(pull) = pull.as_ref().filter(|it| it.is_from_fork())
            && !view.objects().await?.contains(&pull.head())
        {
            // A new pull request is announced before its commits are copied from the fork.
            self.pulls.refresh(&repository, pull.clone()).await?;
            view = Arc::new(View::open(&state.git, &repository).await?);
        }
        let commit = pull
            .as_ref()
            .map(|pull| pull.head())
            .or(view.refs().head_id());
        let (scope, base) = (job.scope, pull.map(|pull| pull.analysis.merge_base));
        Ok(commit.map(|commit| {
            (
                Target {
                    repository,
                    view,
                    scope,
                    commit,
                    base,
                },
                policy,
            )
        }))
    }

    async fn scan_scope(self, job: ScanScope) -> Result<Progress, JobError> {
        let (findings, db) = (&self.findings, &self.findings.db);
        let Some((target, policy)) = Box::pin(self.target(&job)).await? else {
            return Ok(Progress::Done);
        };
        let scans = findings.scans(job.repository, job.scope).await?;
        let mut due = Vec::new();
        for scanner in self.scanners.iter() {
            let mut version = scanner.version(&policy).await?;
            version.push_str(&scanner.inputs_version(&target).await?);
            let last = scans
                .iter()
                .find(|scan| scan.source == scanner.source() && scan.version == version);
            if !last.is_some_and(|scan| is_current(scan, &target)) {
                due.push(Due {
                    scanner: &**scanner,
                    version,
                    scanned: last.and_then(|scan| scan.scanned_sha.parse().ok()),
                });
            }
        }
        let is_awaited = !due.is_empty() && self.is_awaited(&target, &policy, &scans).await?;
        let mut run = Run::new(Recorder::for_scanners(findings, &target, is_awaited));
        let is_active = |scan: &Scan| self.scanners.iter().any(|it| it.source() == scan.source);
        for scan in scans
            .iter()
            .filter(|scan| scan.is_required != is_active(scan))
        {
            let update = "UPDATE security_scans SET is_required = $1 \
                          WHERE repository_id = $2 AND pull_number = $3 AND scan_type = $4";
            run.recorder.hold(sql!(
                update,
                !scan.is_required,
                job.repository,
                job.scope,
                scan.source
            ));
        }
        // A gate judges only the scanners that have a row, so each needs one before any result is stored.
        let has_row = |due: &Due<'_>| {
            scans
                .iter()
                .any(|it| it.is_required && it.source == due.scanner.source())
        };
        if !due.iter().all(has_row)
            || !due.is_empty() && self.must_show_start(&job, &target, &scans).await?
        {
            run.show_progress(&due).await?;
        }
        run.scan(&due, &policy).await?;
        let mut batch = Batch::new();
        // Failing the job instead would make the scan of a new push wait for the job's backoff.
        if let Some(seconds) = RETRY_SECONDS.get(job.retries).filter(|_| run.should_retry) {
            let (retries, delay) = (job.retries + 1, Duration::from_secs(*seconds));
            ScanScope { retries, ..job }.request(db, &mut batch, delay)?;
        }
        run.recorder.commit(batch).await?;
        for (source, status) in run.ended {
            let labels = [("source", source), ("status", status.as_str().to_owned())];
            self.scans.get_or_create(&labels).inc();
        }
        Ok(Progress::Done)
    }

    /// Returns whether subscribers need the end of a scan even if it changes no finding. Reviews and merges wait for
    /// that of a pull request, and dependency updates follow that of the default branch.
    async fn is_awaited(
        &self,
        target: &Target,
        policy: &Policy,
        scans: &[Scan],
    ) -> Result<bool, DbError> {
        // An interrupted run may have written findings without publishing them.
        let was_interrupted = scans
            .iter()
            .any(|scan| scan.is_required && scan.completed_at.is_none());
        if was_interrupted
            || target.scope != Scope::DefaultBranch
            || policy.dependency_updates
            || policy.version_updates
        {
            return Ok(true);
        }
        // An update that a user asked for is renewed when the branch conflicts with it.
        let open = "SELECT p.number FROM issues i CROSS JOIN pulls p WHERE i.repository_id = $1 AND i.is_pull = 1 \
                    AND i.is_closed = 0 AND p.issue_id = i.id AND p.head_branch LIKE $2 LIMIT 1";
        let open = sql!(
            open,
            target.repository.key,
            format!("{UPDATE_BRANCH_PREFIX}%")
        );
        let found: Option<i64> = self.findings.db.fetch_optional(open).await?;
        Ok(found.is_some())
    }

    /// Returns whether even a short run must be shown as running: because an outdated scan of the same changes would
    /// pass the gate meanwhile, or because the last attempt of the job ended without a result.
    async fn must_show_start(
        &self,
        job: &ScanScope,
        target: &Target,
        scans: &[Scan],
    ) -> Result<bool, DbError> {
        let name = match job.scope {
            Scope::DefaultBranch => ScanBranch::NAME,
            Scope::Pull(_)
                if scans
                    .iter()
                    .any(|it| it.is_required && is_current(it, target)) =>
            {
                return Ok(true);
            }
            Scope::Pull(_) => ScanScope::NAME,
        };
        let repeated = "SELECT id FROM jobs WHERE name = $1 AND dedup_key = $2 AND state <> 'dead' \
                        AND attempts > 1 LIMIT 1";
        let repeated = sql!(repeated, name, job.dedup_key());
        let found: Option<i64> = self.findings.db.fetch_optional(repeated).await?;
        Ok(found.is_some())
    }

    /// Returns whether a new sweep must wait for the one under way, or that one for the scans that are due.
    async fn is_held_up(&self, job: &Sweep) -> Result<bool, DbError> {
        let (db, select) = (&self.findings.db, "SELECT id FROM jobs WHERE name = $1 AND");
        let query = if job.after == RepositoryKey(0) {
            let key = Sweep {
                after: RepositoryKey(1),
                ..*job
            }
            .dedup_key();
            sql!(
                format!("{select} dedup_key = $2 AND state <> 'dead'"),
                Sweep::NAME,
                key
            )
        } else {
            sql!(
                format!("{select} run_at <= $2 LIMIT 1"),
                ScanBranch::NAME,
                db.now()
            )
        };
        Ok(db.fetch_optional::<i64>(query).await?.is_some())
    }

    async fn sweep(self, job: Sweep) -> Result<Progress, JobError> {
        let (db, mut batch) = (&self.findings.db, Batch::new());
        if self.is_held_up(&job).await? {
            let delay = self.findings.config.scan_delay.max(Duration::from_secs(1));
            job.enqueue_after(db, &mut batch, delay)?;
            return self.commit(batch).await;
        }
        let mut query =
            SqlBuilder::new(sql!("SELECT id FROM repositories WHERE id > $1", job.after));
        if let Some(owner) = job.owner {
            query.push(sql!("AND owner_id = $1", owner));
        }
        let query = query
            .push(sql!("ORDER BY id LIMIT $1", SWEEP_BATCH))
            .build();
        let keys: Vec<RepositoryKey> = db.fetch_all(query).await?;
        for key in &keys {
            self.findings
                .request_scan(&mut batch, *key, Scope::DefaultBranch)?;
        }
        if let Some(&after) = keys.get(SWEEP_BATCH as usize - 1) {
            Sweep { after, ..job }.enqueue_after(
                db,
                &mut batch,
                self.findings.config.scan_delay,
            )?;
        }
        self.commit(batch).await
    }

    async fn commit(&self, batch: Batch) -> Result<Progress, JobError> {
        if !batch.is_empty() {
            self.findings.db.execute(batch).await?;
        }
        Ok(Progress::Done)
    }

    async fn after_push(self, storage: storage_node_api::RepositoryId) -> Result<Batch, JobError> {
        let (findings, mut batch) = (&self.findings, Batch::new());
        if let Some(repository) = findings
            .state
            .forge
            .repositories
            .by_storage(storage)
            .await?
        {
            let job = ScanScope {
                repository: repository.key,
                scope: Scope::DefaultBranch,
                retries: 0,
            };
            job.request(&findings.db, &mut batch, findings.config.scan_delay)?;
        }
        Ok(batch)
    }

    async fn issue_changed(self, event: IssueChanged) -> Result<Batch, JobError> {
        let mut batch = Batch::new();
        let is_new_code = matches!(
            event.change,
            Change::Opened
                | Change::Reopened
                | Change::HeadPushed { .. }
                | Change::BaseChanged { .. }
        );
        if event.is_pull
            && is_new_code
            && let Some(pull) = self.pulls.by_id(event.issue).await?
        {
            self.findings
                .request_scan(&mut batch, event.repository, Scope::Pull(pull.number()))?;
        }
        Ok(batch)
    }
}

fn is_current(scan: &Scan, target: &Target) -> bool {
    scan.status == ScanStatus::Completed
        && scan.commit_sha == target.commit.to_string()
        && scan.base_sha == target.merge_base()
}

impl Module for ScanModule {
    fn schema(&self) -> Option<Schema> {
        Some(schema::SCHEMA)
    }

    fn register_jobs(&self, registry: &mut Registry) {
        registry.register(self.clone(), Self::scan_scope);
        registry.register(self.clone(), |module, ScanBranch(job)| {
            module.scan_scope(job)
        });
        registry.register(self.clone(), Self::sweep);
        registry
            .subscribe(
                "findings_cleanup",
                self.findings.db.clone(),
                crate::content_purge::delete_of_pull,
            )
            .when(|it| it.deleted_pull().is_some());
        registry.register(self.findings.clone(), Findings::announce);
        let daily = Schedule::every(Duration::from_secs(24 * 3600));
        registry.schedule(daily, self.clone(), |module, _: DailySweep| {
            module.sweep(Sweep {
                owner: None,
                after: RepositoryKey(0),
            })
        });
        registry
            .consume("security", self.clone(), Self::issue_changed)
            .when(|it| it.is_pull);
        registry
            .consume("security", self.clone(), |module, push: RefsPushed| {
                module.after_push(push.repository)
            })
            .when(RefsPushed::has_branch);
        registry
            .consume(
                "security",
                self.clone(),
                |module, event: RepositoryChanged| module.after_push(event.repository),
            )
            .when(RepositoryChanged::moves_head);
    }

    fn content_purge_steps(&self) -> Vec<Arc<dyn ContentPurgeStep>> {
        vec![
            Arc::new(self.findings.clone()),
            rows_step(&self.findings.state.forge, crate::content_purge::SCANS),
        ]
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![Arc::new(self.findings.clone())]
    }

    fn owned_data(&self) -> Vec<OwnedData> {
        vec![schema::OWNED_DATA]
    }

    fn register_metrics(&self, registry: &mut prometheus_client::registry::Registry) {
        registry.register(
            "security_scans",
            "Finished scans, by source and status",
            self.scans.clone(),
        );
    }
}
