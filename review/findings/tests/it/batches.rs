//! The batches that a run of several scanners commits.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use domain::audit::Event;
use frontend_core::Module;
use platform_jobs::{JobError, Progress, Registry};
use platform_testkit::pulls::Project;
use platform_testkit::{QueryLog, TestForge};
use review_findings::{
    Config, Findings, FindingsChanged, Holder, Policy, Report, ScanModule, ScanStatus, Scanner,
    Settings, Target,
};
use review_pulls::Pulls;
use review_testkit::Harness;
use tokio::sync::Semaphore;
use tracker_core::Tracker;

use crate::review_findings::{MAIN, Script, listed, scan, until};

/// The guard with which each batch of a scan ends.
const GUARD: &str = "SELECT id FROM repositories WHERE id = $1 AND state = 'active'";

/// A scanner that finds nothing, and waits while its only permit is taken.
#[derive(Debug)]
struct Quiet(&'static str, Arc<Semaphore>);

#[async_trait]
impl Scanner for Quiet {
    fn source(&self) -> &str {
        self.0
    }

    async fn version(&self, _: &Policy) -> Result<String, JobError> {
        Ok(String::new())
    }

    async fn scan(&self, _: &Target, _: &Policy) -> Result<Report, JobError> {
        drop(self.1.acquire().await?);
        Ok(Report::default())
    }
}

/// Notes whether the event was published.
#[derive(Clone, Debug, Default)]
struct Listener(Arc<AtomicBool>);

impl Module for Listener {
    fn register_jobs(&self, registry: &mut Registry) {
        registry.subscribe(
            "listener",
            self.clone(),
            |listener: Listener, _: FindingsChanged| async move {
                listener.0.store(true, Ordering::SeqCst);
                Ok(Progress::Done)
            },
        );
    }
}

struct Site {
    harness: Harness,
    log: Arc<QueryLog>,
    script: Arc<Script>,
    permit: Arc<Semaphore>,
    listener: Listener,
}

impl Site {
    /// Starts with the scanners `script`, `second` and `third`, which have scanned `main`.
    async fn start() -> Self {
        let (script, permit) = (Arc::new(Script::default()), Arc::new(Semaphore::new(1)));
        let scanners: Vec<Arc<dyn Scanner>> = vec![
            Arc::<Script>::clone(&script),
            Arc::new(Quiet("second", Arc::clone(&permit))),
            Arc::new(Quiet("third", Arc::clone(&permit))),
        ];
        let (shared, listener) = (Arc::new(OnceLock::new()), Listener::default());
        let (first, module) = (Arc::clone(&shared), listener.clone());
        let (builder, log) = TestForge::builder().query_log();
        let builder = builder.modules(move |state| {
            let config = Config {
                scan_delay: Duration::ZERO,
                ..Config::default()
            };
            let findings = Findings::new(state, config);
            let pulls = Pulls::new(&Tracker::new(state));
            let modules: Vec<Box<dyn Module>> = vec![
                Box::new(pulls.tracker.clone()),
                Box::new(pulls.clone()),
                Box::new(ScanModule::new(&findings, &pulls, scanners.clone())),
                Box::new(module.clone()),
            ];
            first.get_or_init(|| (findings, pulls));
            modules
        });
        let project = Project::create(Box::pin(builder.start()).await).await;
        let (findings, pulls) = shared.get().unwrap().clone();
        let harness = Harness {
            project,
            findings,
            pulls,
        };
        scan(&harness, &[("a", "good\n")]).await;
        Self {
            harness,
            log,
            script,
            permit,
            listener,
        }
    }

    /// Pushes a file. Returns the number of its scan's batches, and whether they published the event.
    async fn cost(&self, text: &str) -> (usize, bool) {
        drop(self.log.take_writes());
        self.listener.0.store(false, Ordering::SeqCst);
        scan(&self.harness, &[("a", text)]).await;
        let writes = self.log.take_writes();
        let batches = writes.iter().filter(|sql| *sql == GUARD).count();
        (batches, self.listener.0.load(Ordering::SeqCst))
    }

    async fn statuses(&self) -> Vec<ScanStatus> {
        let key = self.harness.repository().await.key;
        let scans = self.harness.findings.scans(key, MAIN).await.unwrap();
        scans.into_iter().map(|it| it.status).collect()
    }
}

#[tokio::test]
async fn a_short_scan_is_one_batch_and_publishes_only_news() {
    let site = Box::pin(Site::start()).await;
    assert_eq!(site.cost("still good\n").await, (1, false));
    assert_eq!(site.cost("BAD\n").await, (1, true));
    assert_eq!(listed(&site.harness, MAIN).await, ["a:1 open script"]);
    assert_eq!(site.cost("good\n").await, (1, true));
    assert_eq!(site.cost("better\n").await, (1, false));

    // Dependency updates follow every scan.
    let holder = Holder::Repository(site.harness.repository().await.key);
    let settings: Settings = serde_json::from_str(r#"{"version_updates": true}"#).unwrap();
    let findings = &site.harness.findings;
    let saved = findings.save_settings(holder, &settings, Event::new("test", ""));
    saved.await.unwrap();
    site.harness.forge.run_jobs().await;
    assert_eq!(site.cost("best\n").await, (1, true));
}

#[tokio::test]
async fn a_failure_shares_the_batch_of_the_other_results() {
    use ScanStatus::{Completed, Failed};
    let site = Box::pin(Site::start()).await;
    site.script.fails.store(true, Ordering::SeqCst);
    assert_eq!(site.cost("BAD\n").await, (1, true));
    assert_eq!(site.statuses().await, [Failed, Completed, Completed]);
}

#[tokio::test]
async fn many_findings_take_several_batches() {
    let site = Box::pin(Site::start()).await;
    let names = Vec::from_iter((0..30).map(|index| format!("file{index}")));
    let files = Vec::from_iter(names.iter().map(|name| (name.as_str(), "BAD\n")));
    drop(site.log.take_writes());
    scan(&site.harness, &files).await;
    let writes = site.log.take_writes();
    assert_eq!(writes.iter().filter(|sql| *sql == GUARD).count(), 3);
    assert_eq!(site.harness.stored(MAIN).await.len(), 30);
    assert_eq!(site.statuses().await, [ScanStatus::Completed; 3]);
}

#[tokio::test]
async fn a_long_scan_is_shown_as_running_with_the_results_so_far() {
    use ScanStatus::{Completed, Queued, Scanning};
    let site = Box::pin(Site::start()).await;
    let permit = site.permit.acquire().await.unwrap();
    let watch = async {
        for _ in 0..3000 {
            if site.statuses().await == [Completed, Scanning, Queued] {
                break;
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        let seen = (site.statuses().await, listed(&site.harness, MAIN).await);
        drop(permit);
        seen
    };
    let (_, (statuses, findings)) = tokio::join!(scan(&site.harness, &[("a", "BAD\n")]), watch);
    assert_eq!(statuses, [Completed, Scanning, Queued]);
    assert_eq!(findings, ["a:1 open script"]);
    until(&site.harness, async || {
        site.statuses().await == [Completed; 3]
    })
    .await;
}

#[tokio::test]
async fn a_first_scan_stores_no_result_before_every_scanner_has_a_row() {
    let site = Box::pin(Site::start()).await;
    let forget = platform_db::sql!("DELETE FROM security_scans WHERE scan_type = 'third'");
    site.harness.findings.db.execute(forget).await.unwrap();
    drop(site.log.take_batches());
    scan(&site.harness, &[("a", "BAD\n")]).await;
    let mut batches = site.log.take_batches();
    batches.retain(|it| it.iter().any(|sql| sql == GUARD));
    let stores_findings =
        |it: &Vec<String>| it.iter().any(|sql| sql.contains("INTO security_findings"));
    assert_eq!(
        Vec::from_iter(batches.iter().map(stores_findings)),
        [false, true]
    );
}
