//! A frontend with the registry module, and the users alice and bob.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use domain::Viewer;
use frontend_home::HomeModule;
use platform_blobs::Blobs;
use platform_db::{Db, sql};
use platform_testkit::{Request, Response, TestForge, manual_clock};
use registry_core::{
    Config, FileContent, NewVersion, PackageKey, Registry, RegistryError, RegistryModule,
};
use runtime::ManualClock;
use serde_json::Value;

pub(crate) const DAY: Duration = Duration::from_secs(24 * 3600);

pub(crate) struct Harness {
    blobs: Blobs,
    pub(crate) forge: TestForge,
    pub(crate) registry: Arc<Registry>,
    pub(crate) alice: Viewer,
    clock: ManualClock,
}

/// A version with one file, whose content is the version's name.
pub(crate) fn version(name: &str) -> NewVersion {
    NewVersion {
        name: name.to_owned(),
        files: vec![(
            "data.txt".to_owned(),
            FileContent::Inline(name.to_owned().into()),
        )],
        ..NewVersion::default()
    }
}

/// The key of one of alice's packages.
pub(crate) fn key(name: &str) -> PackageKey {
    PackageKey {
        owner: "alice".to_owned(),
        package_type: "generic".to_owned(),
        name: name.to_owned(),
    }
}

/// Returns one field of each element of a JSON list.
pub(crate) fn column(response: &Response, field: &str) -> Value {
    response
        .json()
        .as_array()
        .unwrap()
        .iter()
        .map(|item| item[field].clone())
        .collect()
}

impl Harness {
    pub(crate) async fn start() -> Self {
        let (runtime, clock) = manual_clock();
        let slot = Arc::new(OnceLock::new());
        let shared = Arc::clone(&slot);
        let builder = TestForge::builder()
            .runtime(runtime.clone())
            .modules(move |state| {
                let config = Config {
                    undelete_window: 3 * DAY,
                    ..Config::default()
                };
                vec![
                    Box::new(HomeModule),
                    Box::new(RegistryModule::new(
                        shared.get_or_init(|| Registry::new(state, config)),
                    )),
                ]
            });
        let forge = builder.start().await;
        forge.user("bob").await;
        let alice = Viewer::with_password(forge.user("alice").await);
        let db = Db::new(Arc::clone(&forge.storage), runtime);
        Self {
            blobs: Blobs::new(
                db,
                platform_blobs::Config::default(),
                platform_blobs::Metrics::default(),
            ),
            registry: Arc::clone(slot.get().unwrap()),
            forge,
            alice,
            clock,
        }
    }

    /// Publishes as alice, a moment after the previous version.
    pub(crate) async fn try_publish(
        &self,
        package: &str,
        version: &NewVersion,
    ) -> Result<(), RegistryError> {
        self.clock.advance(Duration::from_millis(1));
        let target = self.registry.open(&self.alice, key(package)).await?;
        Box::pin(self.registry.publish(target, version)).await
    }

    pub(crate) async fn publish(&self, package: &str, name: &str) {
        self.try_publish(package, &version(name)).await.unwrap();
    }

    /// Sends `line`, a method and a path, as `user` or anonymously, and asserts the status. A
    /// relative path is below alice's packages.
    pub(crate) async fn send(&self, user: &str, line: &str, body: Value, status: u16) -> Response {
        let (method, path) = line.split_once(' ').unwrap();
        let prefix = if path.starts_with('/') {
            ""
        } else {
            "/packages/alice/"
        };
        let mut request = Request::new(method, &format!("/api/v1{prefix}{path}")).json(&body);
        if !user.is_empty() {
            request = request.by(user);
        }
        let response = self.forge.send(request).await;
        assert_eq!(
            response.status,
            status,
            "{user}: {line}: {}",
            response.text()
        );
        response
    }

    /// Sends a request without a body as alice.
    pub(crate) async fn call(&self, line: &str, status: u16) -> Response {
        self.send("alice", line, Value::Null, status).await
    }

    /// Advances the clock and runs the jobs that are due.
    pub(crate) async fn pass(&self, time: Duration) {
        // A job that is still running would time out when the clock jumps.
        self.forge.run_jobs().await;
        self.clock.advance(time);
        self.forge.run_jobs().await;
        self.blobs.collect().await.unwrap();
    }

    pub(crate) async fn count(&self, table: &str) -> u64 {
        self.forge
            .forge
            .db
            .fetch_one(sql!(format!("SELECT count(*) FROM {table}")))
            .await
            .unwrap()
    }
}
