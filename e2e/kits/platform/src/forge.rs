//! A frontend on in-memory storage, listening on ports of its own.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use domain::accounts::NewUser;
use domain::tokens::{NewToken, Scopes};
use domain::{Forge, PasswordCost, Slice, User};
use frontend::{AppState, Config, Frontend, Module, ServerCertificate};
use runtime::{ManualClock, Runtime};
use storage_node_api::Storage;
use storage_node_memory::MemoryStorage;
use tempfile::TempDir;

use crate::QueryLog;
use crate::database::NewDatabase;
use crate::http::{Request, Response};
use crate::region::Region;
pub use crate::server::Server;
use crate::server::Setup;

/// The password of every account.
pub const PASSWORD: &str = "correct horse";

/// A running forge.
pub struct TestForge {
    /// Direct access to accounts and repositories.
    pub forge: Forge,
    /// The storage that all its frontends share.
    pub storage: Arc<dyn Storage>,
    /// The first frontend's HTTP address.
    pub address: SocketAddr,
    /// The first frontend's SSH address.
    pub ssh: SocketAddr,
    /// The fingerprints of the SSH host keys.
    pub host_keys: Vec<String>,
    /// A directory for clones and other files of the test.
    pub scratch: TempDir,
    /// The default storage, unless the test has its own.
    memory: Option<Arc<MemoryStorage>>,
    setup: Setup,
    server: Option<Server>,
    caches: TempDir,
}

/// Options for starting a [`TestForge`].
pub struct Builder(Setup, Option<Arc<MemoryStorage>>);

impl Builder {
    /// Uses this storage, for example a `MemoryStorage` that the test makes fail. Every migration runs on it.
    #[must_use]
    pub fn storage(mut self, storage: Arc<dyn Storage>) -> Self {
        (self.0.storage, self.1) = (storage, None);
        self.0.new_database = None;
        self
    }

    /// Passes all queries through a log.
    pub fn query_log(mut self) -> (Self, Arc<QueryLog>) {
        let (log, storage) = QueryLog::over(self.0.storage);
        self.0.storage = storage;
        (self, log)
    }

    /// Places the frontends in a remote region.
    pub fn remote(self) -> (Self, Region) {
        let (mut builder, log) = self.query_log();
        builder.0.region = Some(log.region.clone());
        (builder, log.region.clone())
    }

    /// Runs the frontends on this runtime, for example one from [`manual_clock`].
    #[must_use]
    pub fn runtime(mut self, runtime: Runtime) -> Self {
        self.0.runtime = runtime;
        self
    }

    /// Mounts these feature modules on every frontend.
    #[must_use]
    pub fn modules(
        mut self,
        modules: impl Fn(&Arc<AppState>) -> Vec<Box<dyn Module>> + Send + Sync + 'static,
    ) -> Self {
        self.0.modules = Arc::new(modules);
        self
    }

    /// Starts the first frontend.
    #[boxed::future]
    pub async fn start(self) -> TestForge {
        self.start_with(|_| {}).await
    }

    /// Starts the first frontend with changed settings.
    pub async fn start_with(self, change: impl FnOnce(&mut Config)) -> TestForge {
        let caches = TempDir::new().unwrap();
        let mut config = Config::for_testing(caches.path().join("first"));
        change(&mut config);
        self.launch(caches, config).await
    }

    #[boxed::future]
    async fn launch(mut self, caches: TempDir, config: Config) -> TestForge {
        let storage = Arc::clone(&self.0.storage);
        let server = Server::start(&self.0, config, None).await;
        self.0.new_database = None;
        TestForge {
            forge: Forge::new(Arc::clone(&storage), Runtime::real(), PasswordCost::Testing),
            storage,
            address: server.http,
            ssh: server.ssh,
            host_keys: server.host_keys.clone(),
            scratch: TempDir::new().unwrap(),
            memory: self.1,
            setup: self.0,
            server: Some(server),
            caches,
        }
    }
}

/// Returns a runtime whose clock moves only when the test advances it; all else is real.
pub fn manual_clock() -> (Runtime, ManualClock) {
    let (simulated, clock) = Runtime::simulated(1);
    let runtime = Runtime {
        clock: simulated.clock,
        ..Runtime::real()
    };
    (runtime, clock)
}

impl TestForge {
    /// Returns the default options: fresh [`storage`](crate::storage), the real clock and no feature modules.
    pub fn builder() -> Builder {
        let database = NewDatabase::new();
        let memory = Arc::new(MemoryStorage::with_metadata(database.metadata()));
        let setup = Setup {
            storage: memory.clone(),
            new_database: Some(database),
            region: None,
            runtime: Runtime::real(),
            modules: Arc::new(|_| Vec::new()),
        };
        Builder(setup, Some(memory))
    }

    /// Starts with the default options.
    #[boxed::future]
    pub async fn start() -> Self {
        Self::builder().start().await
    }

    /// Starts with changed settings.
    pub async fn start_with(change: impl FnOnce(&mut Config)) -> Self {
        Self::builder().start_with(change).await
    }

    /// Starts with a [`manual_clock`].
    #[boxed::future]
    pub async fn start_with_manual_clock() -> (Self, ManualClock) {
        let (runtime, clock) = manual_clock();
        (Self::builder().runtime(runtime).start().await, clock)
    }

    /// Starts on the test's own storage, with a [`manual_clock`] and changed settings.
    pub async fn start_on_with_manual_clock(
        storage: Arc<dyn Storage>,
        change: impl FnOnce(&mut Config),
    ) -> (Self, ManualClock) {
        let (runtime, clock) = manual_clock();
        let builder = Self::builder().storage(storage).runtime(runtime);
        (builder.start_with(change).await, clock)
    }

    /// Starts on the test's own storage, with changed settings.
    pub async fn start_on(storage: Arc<dyn Storage>, change: impl FnOnce(&mut Config)) -> Self {
        Self::builder().storage(storage).start_with(change).await
    }

    /// Returns the first frontend.
    pub fn frontend(&self) -> &Frontend {
        &self.server.as_ref().unwrap().frontend
    }

    /// Returns the first frontend's git module.
    pub fn git_module(&self) -> &dyn Module {
        &self.server.as_ref().unwrap().git
    }

    /// Runs due jobs, and waits for those that the frontends' own workers have claimed. Advance the
    /// clock first to reach retries and cron ticks.
    #[boxed::future]
    pub async fn run_jobs(&self) {
        let worker = self.frontend().worker();
        loop {
            worker.run_until_idle().await.unwrap();
            if worker.is_idle().await.unwrap() {
                return;
            }
            tokio::time::sleep(std::time::Duration::from_millis(2)).await;
        }
    }

    /// Drops the chunks that begin with these bytes from the default storage. A frontend's cache may still have them.
    #[track_caller]
    pub fn lose(&self, start: &[u8]) {
        let memory = self.memory.as_ref().unwrap();
        assert!(memory.lose_chunks(|it| it.starts_with(start)) > 0);
    }

    /// Replaces the first frontend by one with default settings and the cache of that name.
    #[boxed::future]
    pub async fn restart(&mut self, cache: &str) {
        self.stop().await;
        let server = self.add_frontend(cache).await;
        (self.address, self.ssh) = (server.http, server.ssh);
        self.host_keys = server.host_keys.clone();
        self.server = Some(server);
    }

    /// Starts another frontend, which serves HTTPS.
    pub async fn over_tls(
        &self,
        certificate: ServerCertificate,
        change: impl FnOnce(&mut Config),
    ) -> Server {
        let mut config = Config::for_testing(self.caches.path().join("tls"));
        change(&mut config);
        Server::start(&self.setup, config, Some(certificate)).await
    }

    /// Starts another frontend, with the cache of that name.
    #[boxed::future]
    pub async fn add_frontend(&self, cache: &str) -> Server {
        let config = Config::for_testing(self.caches.path().join(cache));
        Server::start(&self.setup, config, None).await
    }

    /// Shuts the first frontend down.
    #[boxed::future]
    pub async fn stop(&mut self) {
        if let Some(server) = self.server.take() {
            server.stop().await;
        }
    }

    /// Returns the cache directory with which the first frontend was started.
    pub fn cache(&self) -> PathBuf {
        self.caches.path().join("first")
    }

    /// Creates an ordinary account.
    #[boxed::future]
    pub async fn user(&self, name: &str) -> User {
        self.account(name, false).await
    }

    /// Creates an account with [`PASSWORD`]. To keep set-ups short, a site with such accounts adds members
    /// without invitations and checks no action on an upstream, until a test turns that on.
    #[boxed::future]
    pub async fn account(&self, name: &str, is_admin: bool) -> User {
        let turn_off = platform_db::sql!(
            "INSERT INTO site_policies (name) \
             VALUES ('require_invitations:off'), ('check_action_upstream:off') ON CONFLICT (name) DO NOTHING"
        );
        self.forge.db.execute(turn_off).await.unwrap();
        let email = format!("{name}@example.org");
        let new = NewUser {
            name,
            email: &email,
            password: PASSWORD,
            is_admin,
            ..NewUser::default()
        };
        self.forge.accounts.create(new).await.unwrap()
    }

    /// Creates an access token with these scopes.
    #[boxed::future]
    pub async fn token(&self, user: &User, scopes: &[&str]) -> String {
        let scopes = Scopes::parse(scopes.iter().copied()).unwrap();
        let first = Slice {
            limit: 1,
            offset: 0,
        };
        let existing = self.forge.tokens.list(user.id, first).await.unwrap();
        let name = existing.total.to_string();
        let new = NewToken {
            name: &name,
            scopes,
            expires: None,
        };
        let (_, secret) = self.forge.tokens.create(user.id, new).await.unwrap();
        secret.reveal().to_owned()
    }

    /// Returns a git URL with the account's password.
    pub fn url(&self, user: &str, repository: &str) -> String {
        format!(
            "http://{user}:{}@{}/{repository}",
            PASSWORD.replace(' ', "%20"),
            self.address
        )
    }

    /// Returns a git URL without credentials.
    pub fn anonymous_url(&self, repository: &str) -> String {
        format!("http://{}/{repository}", self.address)
    }

    /// Returns a path in the scratch directory.
    pub fn path(&self, name: &str) -> PathBuf {
        Path::new(self.scratch.path()).join(name)
    }

    /// Sends an anonymous GET request.
    #[boxed::future]
    pub async fn get(&self, path: &str) -> Response {
        self.send(Request::get(path)).await
    }

    /// Sends a request to the first frontend.
    #[boxed::future]
    pub async fn send(&self, request: Request) -> Response {
        request.send(self.address).await
    }
}
