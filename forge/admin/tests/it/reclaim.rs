//! Garbage collections that a frontend starts.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use frontend_admin::AdminModule;
use frontend_core::cluster::{ClusterError, ClusterReport, ClusterSource};
use platform_db::sql;
use platform_testkit::{Browser, TestForge, manual_clock};

#[derive(Debug, Default)]
struct Cluster {
    has_collected: AtomicBool,
}

#[async_trait]
impl ClusterSource for Cluster {
    async fn report(&self) -> Result<ClusterReport, ClusterError> {
        Err("there are no nodes".into())
    }

    async fn collect_garbage(&self) -> Result<(), ClusterError> {
        self.has_collected.store(true, Ordering::Relaxed);
        Ok(())
    }
}

#[tokio::test]
async fn a_collection_waits_for_the_uploads_of_another_frontend() {
    let ((runtime, clock), cluster) = (manual_clock(), Arc::new(Cluster::default()));
    let shared = Arc::clone(&cluster);
    let builder = TestForge::builder().runtime(runtime).modules(move |state| {
        vec![Box::new(
            AdminModule::new(state).with_cluster(shared.clone()),
        )]
    });
    let forge = builder.start().await;
    forge.account("root", true).await;
    let other = forge.add_frontend("other").await;
    let upload = other.frontend.state().pushes.enter_step().await.unwrap();
    let browser = Browser::sign_in(&forge, "root").await;
    browser
        .submit("/-/admin/storage", "/-/admin/space/collect", &[])
        .await;
    let is_collected_within = async |seconds: u32| {
        for _ in 0..seconds {
            clock.advance(Duration::from_secs(1));
            // A write queues behind those of the frontends, so the clock cannot run ahead of them.
            let write = sql!("UPDATE leases SET until = until WHERE name = ''");
            forge.forge.db.execute(write).await.unwrap();
            tokio::task::yield_now().await;
            if cluster.has_collected.load(Ordering::Relaxed) {
                return true;
            }
        }
        false
    };
    assert!(!is_collected_within(170).await);
    drop(upload);
    assert!(is_collected_within(170).await);
}
