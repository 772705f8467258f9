//! A forge with pull requests and the store of findings, for tests.

use std::ops::Deref;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use frontend_core::Module;
use platform_testkit::TestForge;
use platform_testkit::pulls::Project;
use review_findings::{Config, Filter, Findings, ScanModule, Scanner, Scope, StoredFinding};
use review_pulls::Pulls;
use tracker_core::Tracker;

/// The scanners and further modules of a test.
pub type Parts = (Vec<Arc<dyn Scanner>>, Vec<Box<dyn Module>>);

/// A [`Project`] on the real clock, whose default branch is scanned without delay.
pub struct Harness {
    /// The repository and its forge.
    pub project: Project,
    /// The store.
    pub findings: Findings,
    /// The pull requests.
    pub pulls: Pulls,
}

impl Deref for Harness {
    type Target = Project;

    fn deref(&self) -> &Project {
        &self.project
    }
}

#[expect(clippy::unwrap_used, reason = "a test fails at the first error")]
impl Harness {
    /// Starts the tracker, pull requests and the given parts.
    pub async fn start(parts: impl Fn(&Findings, &Pulls) -> Parts + Send + Sync + 'static) -> Self {
        let shared = Arc::new(OnceLock::new());
        let first = Arc::clone(&shared);
        let builder = TestForge::builder().modules(move |state| {
            let config = Config {
                scan_delay: Duration::ZERO,
                ..Config::default()
            };
            let (findings, pulls) = (
                Findings::new(state, config),
                Pulls::new(&Tracker::new(state)),
            );
            let (scanners, others) = parts(&findings, &pulls);
            let mut modules: Vec<Box<dyn Module>> = vec![
                Box::new(pulls.tracker.clone()),
                Box::new(pulls.clone()),
                Box::new(ScanModule::new(&findings, &pulls, scanners)),
            ];
            modules.extend(others);
            first.get_or_init(|| (findings, pulls));
            modules
        });
        let project = Project::create(Box::pin(builder.start()).await).await;
        let (findings, pulls) = shared.get().unwrap().clone();
        Self {
            project,
            findings,
            pulls,
        }
    }

    /// Runs jobs until every scanner has finished with a commit in a scope, and then until none is due.
    #[boxed::future]
    pub async fn wait_for_scan(&self, scope: Scope, commit: &str) {
        let (key, mut scans) = (self.repository().await.key, Vec::new());
        for _ in 0..6000 {
            self.forge.run_jobs().await;
            scans = self.findings.scans(key, scope).await.unwrap();
            scans.retain(|scan| scan.is_required);
            if !scans.is_empty()
                && scans
                    .iter()
                    .all(|scan| scan.commit_sha == commit && scan.completed_at.is_some())
            {
                return self.forge.run_jobs().await;
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        panic!("{commit} was not scanned: {scans:?}");
    }

    /// Returns the findings of a scope in all states, the most severe first.
    #[boxed::future]
    pub async fn stored(&self, scope: Scope) -> Vec<StoredFinding> {
        let (key, slice) = (
            self.repository().await.key,
            domain::Slice {
                limit: 1000,
                offset: 0,
            },
        );
        self.findings
            .list(key, scope, &Filter::default(), slice)
            .await
            .unwrap()
            .items
    }
}
