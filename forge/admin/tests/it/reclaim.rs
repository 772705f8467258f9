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
    let db = &forge.frontend().state().forge.db;
    let fresh_leases = async || {
        let select = "SELECT count(*) FROM leases WHERE until > $1 \
             AND (name LIKE 'collecting/%' OR name LIKE 'uploading/%')";
        let select = sql!(select, db.now().plus(Duration::from_secs(15)));
        db.fetch_one::<u64>(select).await.unwrap()
    };
    for second in 0..170 {
        clock.advance(Duration::from_secs(1));
        // The frontends' queries run on other threads, so the clock waits for a renewal that is late.
        for _ in 0..100 {
            tokio::task::yield_now().await;
            if fresh_leases().await == 2 || second < 30 {
                break;
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        assert!(!cluster.has_collected.load(Ordering::Relaxed));
    }
    drop(upload);
    for _ in 0..170 {
        clock.advance(Duration::from_secs(1));
        tokio::time::sleep(Duration::from_millis(20)).await;
        if cluster.has_collected.load(Ordering::Relaxed) {
            return;
        }
    }
    panic!("the collection did not begin");
}
