//! A forge with every module of the binary, on a manual clock.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use domain::repositories::PurgeStep;
use figment::Figment;
use figment::providers::{Format, Toml};
use frontend_core::cluster::{ClusterError, ClusterReport, ClusterSource, Erasure};
use frontend_core::content_purge::ContentPurgeStep;
use platform_db::sql;
use platform_outbound::{Encryption, MailConfig};
use platform_testkit::forge::Builder;
use platform_testkit::smtp::PUBLIC_URL;
use platform_testkit::{TestForge, manual_clock};
use runtime::{Clock, ManualClock};

use super::outside::Outside;
use crate::config::Config;

#[derive(Debug)]
struct NoCluster;

#[async_trait]
impl ClusterSource for NoCluster {
    async fn report(&self) -> Result<ClusterReport, ClusterError> {
        Err("the storage is in memory".into())
    }

    async fn erase(&self, _: runtime::Timestamp) -> Result<Erasure, ClusterError> {
        Ok(Erasure {
            waiting_for: Vec::new(),
            is_done: true,
        })
    }
}

pub(super) struct Site {
    pub(super) forge: TestForge,
    pub(super) outside: Arc<Outside>,
    pub(super) clock: ManualClock,
    /// The steps by which the modules erase a repository.
    pub(super) purge_steps: Arc<OnceLock<Vec<Arc<dyn PurgeStep>>>>,
    /// The steps by which they remove purged content.
    pub(super) content_steps: Arc<OnceLock<Vec<Arc<dyn ContentPurgeStep>>>>,
}

impl Site {
    /// Starts a forge whose only account is the administrator `root`.
    pub(super) async fn start(builder: Builder) -> Self {
        let ((runtime, clock), outside) = (manual_clock(), Outside::start().await);
        let settings = std::fs::read_to_string("tests/lifecycle/devflow.toml").unwrap();
        let settings = Toml::string(&settings.replace("$outside", &outside.url));
        let config: Config = Figment::from(settings).extract().unwrap();
        let purge_steps = Arc::<OnceLock<Vec<_>>>::default();
        let content_steps = Arc::<OnceLock<Vec<_>>>::default();
        let (steps, of_content) = (Arc::clone(&purge_steps), Arc::clone(&content_steps));
        let builder = builder.runtime(runtime).modules(move |state| {
            let (modules, _) =
                crate::modules::features(state, &config, (Arc::new(NoCluster), None), &[]).unwrap();
            steps.get_or_init(|| modules.iter().flat_map(|it| it.purge_steps()).collect());
            of_content.get_or_init(|| {
                modules
                    .iter()
                    .flat_map(|it| it.content_purge_steps())
                    .collect()
            });
            modules
        });
        let start = builder.start_with(|config| {
            config.public_url = Some(PUBLIC_URL.to_owned());
            config.mail = MailConfig {
                host: Some("127.0.0.1".to_owned()),
                port: Some(outside.mail_port),
                encryption: Encryption::try_from("none".to_owned()).unwrap(),
                from: Some("code@example.org".to_owned()),
                ..MailConfig::default()
            };
        });
        let forge = Box::pin(start).await;
        forge.account("root", true).await;
        Self {
            forge,
            outside,
            clock,
            purge_steps,
            content_steps,
        }
    }

    /// Waits until no job is due or running, nor any task that a job started for a hook or a mirror.
    pub(super) async fn settle(&self) {
        let tasks = "SELECT id FROM webhooks WHERE busy_until > $1 \
                     UNION ALL SELECT id FROM mirrors WHERE busy_until > $1";
        // A task that ends between the two checks can leave a new job, so both must pass twice.
        let mut quiet_polls = 0;
        while quiet_polls < 2 {
            self.forge.run_jobs().await;
            let busy = self
                .forge
                .forge
                .db
                .fetch_all::<i64>(sql!(tasks, self.clock.now()));
            if busy.await.unwrap().is_empty() {
                quiet_polls += 1;
            } else {
                quiet_polls = 0;
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        }
    }

    /// Lets time pass, and finishes the background work before and after.
    pub(super) async fn advance(&self, time: Duration) {
        self.settle().await;
        self.clock.advance(time);
        self.settle().await;
    }

    /// Describes the jobs that failed. A flow that ends by an error has not been stopped on purpose.
    pub(super) async fn job_errors(&self) -> Vec<String> {
        let query = "SELECT 'the job ' || name || ' failed: ' || last_error AS message \
                     FROM jobs WHERE last_error IS NOT NULL";
        self.forge.forge.db.fetch_all(sql!(query)).await.unwrap()
    }
}
