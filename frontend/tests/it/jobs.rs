//! A module's jobs, subscribers and purge steps in a running frontend, and the dead-job routes.

use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use domain::Repository;
use domain::repositories::PurgeStep;
use frontend_core::Module;
use platform_db::Batch;
use platform_jobs::{Job, JobError, Progress, RefsPushed, Registry};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::forge::{Builder, TestForge};
use crate::http::Request;

const DEAD: &str = "/api/v1/admin/jobs/dead";

#[derive(Serialize, Deserialize)]
struct Doomed(u32);

impl Job for Doomed {
    const NAME: &'static str = "test.doomed";
    const MAX_ATTEMPTS: u32 = 1;
}

#[derive(Clone, Debug, Default)]
struct Probe {
    attempts: Arc<AtomicU32>,
    purge_rounds: Arc<AtomicU32>,
    pushed_refs: Arc<Mutex<Vec<String>>>,
}

impl Module for Probe {
    fn register_jobs(&self, registry: &mut Registry) {
        registry.register(self.clone(), |probe, Doomed(number)| async move {
            probe.attempts.fetch_add(1, Ordering::Relaxed);
            Err(format!("failure {number}").into())
        });
        registry.subscribe(
            "probe",
            self.clone(),
            |probe, push: RefsPushed| async move {
                let names = push.updates.into_iter().map(|update| update.name);
                probe.pushed_refs.lock().unwrap().extend(names);
                Ok(Progress::Done)
            },
        );
    }

    fn purge_steps(&self) -> Vec<Arc<dyn PurgeStep>> {
        vec![Arc::new(self.clone())]
    }
}

#[async_trait]
impl PurgeStep for Probe {
    async fn purge(&self, _: &Repository) -> Result<Progress, JobError> {
        let rounds = self.purge_rounds.fetch_add(1, Ordering::Relaxed) + 1;
        Ok(Progress::more_if(rounds < 3))
    }
}

/// Starts a forge with the administrator root, and alice, who has the repository `project`.
async fn start(builder: Builder) -> (TestForge, Probe) {
    let probe = Probe::default();
    let module = probe.clone();
    let builder = builder.modules(move |_| vec![Box::new(module.clone())]);
    let forge = builder.start_with(|config| config.undelete_hours = 0);
    let forge = forge.await;
    forge.account("root", true).await;
    forge.user("alice").await;
    assert_eq!(create_project(&forge).await, 201);
    (forge, probe)
}

async fn create_project(forge: &TestForge) -> u16 {
    let body = json!({ "name": "project", "auto_init": true });
    let request = Request::new("POST", "/api/v1/user/repos").by("alice");
    forge.send(request.json(&body)).await.status
}

async fn status(forge: &TestForge, user: &str, method: &str, path: &str) -> u16 {
    forge.send(Request::new(method, path).by(user)).await.status
}

#[tokio::test]
async fn a_module_hears_of_pushes_and_takes_part_in_a_purge() {
    let (forge, probe) = start(TestForge::builder()).await;
    forge.run_jobs().await;
    assert_eq!(*probe.pushed_refs.lock().unwrap(), ["refs/heads/main"]);
    let path = "/api/v1/repos/alice/project";
    assert_eq!(status(&forge, "alice", "DELETE", path).await, 204);
    forge.run_jobs().await;
    assert_eq!(probe.purge_rounds.load(Ordering::Relaxed), 3);
    let metrics = forge.metrics().await;
    let line = r#"jobs_runs_total{job="repository.purge",outcome="done"} 1"#;
    assert!(metrics.contains(line), "{metrics}");
}

#[tokio::test]
async fn administrators_list_retry_and_delete_dead_jobs() {
    let (forge, probe) = start(TestForge::builder()).await;
    let mut batch = Batch::new();
    Doomed(7).enqueue(&forge.forge.db, &mut batch).unwrap();
    forge.forge.db.execute(batch).await.unwrap();
    forge.run_jobs().await;

    let listed = forge.send(Request::get(DEAD).by("root")).await;
    assert_eq!(listed.header("x-total-count"), Some("1"));
    let job = &listed.json()[0];
    assert_eq!(job["name"], "test.doomed");
    assert_eq!(job["payload"], "7");
    assert_eq!(job["last_error"], "failure 7");
    let path = format!("{DEAD}/{}", job["id"]);
    let retry = format!("{path}/retry");
    for (method, path) in [("GET", DEAD), ("POST", &retry), ("DELETE", &path)] {
        assert_eq!(status(&forge, "alice", method, path).await, 403);
        assert_eq!(forge.send(Request::new(method, path)).await.status, 401);
    }

    assert_eq!(status(&forge, "root", "POST", &retry).await, 204);
    forge.run_jobs().await;
    assert_eq!(probe.attempts.load(Ordering::Relaxed), 2);
    assert_eq!(status(&forge, "root", "DELETE", &path).await, 204);
    let invalid = format!("{DEAD}/x");
    for (method, path) in [("POST", &retry), ("DELETE", &path), ("DELETE", &invalid)] {
        assert_eq!(status(&forge, "root", method, path).await, 404);
    }
}
