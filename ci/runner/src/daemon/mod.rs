//! Registers with a server, fetches tasks and reports on them.

mod client;
mod config;
mod directory;
mod reporter;

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use ci_executors::Kind;
use ci_protocol::runner::{
    DeclareRequest, FetchTaskRequest, FetchTaskResponse, RegisterRequest, RunnerResponse, Task,
};
use ci_workflow::{JobBody, Workflow};
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tokio_util::sync::CancellationToken;

use self::client::{Client, Credentials};
pub use self::config::Config;
use self::directory::Directory;
use crate::job::{HostPaths, Setup, ToolCache};

/// The suffix tells the server that this runner applies the rules for actions.
const VERSION: &str = concat!("devflow ", env!("CARGO_PKG_VERSION"), "+policy");

/// The shortest time between two calls that fail or bring no task.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// An error that ends a runner, or one call to the server.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A setting is missing or wrong.
    #[error("{0}")]
    Config(String),
    /// The server does not know the runner or its registration token.
    #[error("the server refused the runner's credentials: {0}")]
    Unauthenticated(String),
    /// The server refused a request, and would again.
    #[error("the server refused: {0}")]
    Refused(String),
    /// The server could not be reached, or failed.
    #[error("cannot reach the server: {0}")]
    Unavailable(String),
    /// The data directory could not be used.
    #[error("the runner's data directory: {0}")]
    Io(#[from] std::io::Error),
}

fn host_name() -> String {
    let name = std::fs::read_to_string("/proc/sys/kernel/hostname");
    name.map_or_else(|_| "runner".to_owned(), |name| name.trim().to_owned())
}

/// A registered runner.
pub struct Runner {
    config: Config,
    name: String,
    labels: Vec<(String, Kind)>,
    settings: ci_executors::Settings,
    directory: Directory,
    host_paths: HostPaths,
    tool_cache: ToolCache,
    client: Client,
}

impl std::fmt::Debug for Runner {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Runner")
            .field("name", &self.name)
            .finish_non_exhaustive()
    }
}

impl Runner {
    /// Waits until no runner uses `data`.
    #[boxed::future]
    pub async fn wait_for_directory(data: &Path) {
        if Directory::is_in_use(data) {
            tracing::info!("waiting for the previous runner to finish");
        }
        while Directory::is_in_use(data) {
            sleep(Duration::from_millis(200)).await;
        }
    }

    /// Registers, unless `data` has credentials that the server accepts, and removes what a crash has
    /// left. Sandboxes see neither `data` nor `hidden`.
    #[boxed::future]
    pub async fn connect(
        config: Config,
        data: &Path,
        mut hidden: Vec<PathBuf>,
        environment: Vec<(String, String)>,
    ) -> Result<Self, Error> {
        let (url, labels) = (config.server_url()?, config.parse_labels()?);
        if config.capacity == 0 {
            return Err(Error::Config("the capacity must be at least 1".to_owned()));
        }
        let directory = Directory::open(data)?;
        hidden.push(data.canonicalize()?);
        let mut runner = Self {
            name: config.name.clone().unwrap_or_else(host_name),
            settings: config.settings(&directory.path, hidden, environment),
            host_paths: HostPaths::new(directory.path.join("jobs"), config.host_path_wait),
            tool_cache: config.open_tool_cache(&directory.path)?,
            client: Client {
                http: client::http_client(config.ca_file.as_deref())?,
                credentials: Credentials {
                    url,
                    ..Credentials::default()
                },
            },
            config,
            labels,
            directory,
        };
        let prefix = runner.directory.job_prefix();
        let removed = ci_executors::remove_leftovers(&runner.settings, &prefix).await;
        removed.map_err(|error| Error::Config(error.to_string()))?;
        ci_executors::make_removable(runner.directory.path.join("jobs")).await;
        runner.directory.remove_jobs();
        runner.register().await?;
        Ok(runner)
    }

    /// Returns the runner's name.
    pub fn name(&self) -> &str {
        &self.name
    }

    async fn register(&mut self) -> Result<(), Error> {
        let architecture = match std::env::consts::ARCH {
            "x86_64" => "x64",
            "aarch64" => "arm64",
            other => other,
        };
        let mut labels = Vec::from_iter(self.labels.iter().map(|(name, _)| name.clone()));
        for implied in ["self-hosted", std::env::consts::OS, architecture].map(str::to_owned) {
            if !labels.contains(&implied) {
                labels.push(implied);
            }
        }
        let stored = self
            .directory
            .credentials()
            .filter(|it| it.url == self.client.credentials.url);
        if let Some(credentials) = stored.filter(|_| !self.config.ephemeral) {
            self.client.credentials = credentials;
            let request = DeclareRequest {
                version: VERSION.to_owned(),
                labels: labels.clone(),
            };
            loop {
                match self
                    .client
                    .call::<RunnerResponse>("Declare", &request)
                    .await
                {
                    Err(Error::Unauthenticated(_)) if self.config.token.is_some() => break,
                    Err(error @ Error::Unavailable(_)) => tracing::warn!(%error, "retrying in 5 s"),
                    result => return result.map(drop),
                }
                sleep(5 * RETRY_PAUSE).await;
            }
        }
        let missing = || {
            Error::Config(
                "the runner is not registered with this server: give --token-file".to_owned(),
            )
        };
        let request = RegisterRequest {
            name: self.name.clone(),
            token: self
                .config
                .token
                .as_deref()
                .ok_or_else(missing)?
                .trim()
                .to_owned(),
            version: VERSION.to_owned(),
            labels,
            ephemeral: self.config.ephemeral,
            ..RegisterRequest::default()
        };
        let response: RunnerResponse = self.client.call("Register", &request).await?;
        let runner = response
            .runner
            .ok_or_else(|| Error::Refused("it registered no runner".to_owned()))?;
        (self.client.credentials.uuid, self.client.credentials.token) = (runner.uuid, runner.token);
        if !self.config.ephemeral {
            self.directory.save_credentials(&self.client.credentials)?;
        }
        Ok(())
    }

    /// Runs jobs until `shutdown` is cancelled, the runner has been idle for too long, or an ephemeral
    /// one has run its job. It outlasts outages of the server.
    #[boxed::future]
    pub async fn run(self, shutdown: CancellationToken) -> Result<(), Error> {
        let (mut jobs, cancel) = (JoinSet::new(), CancellationToken::new());
        let work = async {
            self.fetch_tasks(&mut jobs, &cancel).await?;
            while jobs.join_next().await.is_some() {}
            Ok(())
        };
        let result = shutdown.run_until_cancelled(work).await;
        let finished = async { while jobs.join_next().await.is_some() {} };
        if timeout(self.config.shutdown_timeout, finished)
            .await
            .is_err()
        {
            cancel.cancel();
            jobs.join_all().await;
        }
        result.unwrap_or(Ok(()))
    }

    async fn fetch_tasks(
        &self,
        jobs: &mut JoinSet<()>,
        cancel: &CancellationToken,
    ) -> Result<(), Error> {
        let (mut last_busy, mut is_failing) = (Instant::now(), false);
        let mut running = HashMap::<i64, (AbortHandle, PathBuf)>::new();
        loop {
            if !jobs.is_empty() {
                if jobs.len() >= self.config.capacity {
                    jobs.join_next().await;
                }
                while jobs.try_join_next().is_some() {}
                last_busy = Instant::now();
            } else if self
                .config
                .idle_timeout
                .is_some_and(|idle| last_busy.elapsed() >= idle)
            {
                tracing::info!("no job came in time");
                return Ok(());
            }
            let started = Instant::now();
            let fetched = self
                .client
                .call("FetchTask", &FetchTaskRequest::default())
                .await;
            let was_failing = std::mem::replace(&mut is_failing, fetched.is_err());
            match fetched {
                Ok(FetchTaskResponse {
                    task: Some(task), ..
                }) => {
                    // A task comes again if its first report did not arrive, so the first copy has run no step.
                    running.get(&task.id).inspect(|(job, _)| job.abort());
                    running.retain(|_, (job, _)| !job.is_finished());
                    let directory = self
                        .directory
                        .free_slot(|path| running.values().any(|it| it.1 == path));
                    let (id, setup) = (task.id, self.setup(&task, directory.clone()));
                    let job = reporter::run(self.client.clone(), task, setup, cancel.child_token());
                    running.insert(id, (jobs.spawn(job), directory));
                    if self.config.ephemeral {
                        return Ok(());
                    }
                }
                Ok(_) => sleep_until(started + RETRY_PAUSE).await,
                Err(error @ Error::Unauthenticated(_)) => return Err(error),
                Err(error) => {
                    if !was_failing {
                        tracing::warn!(%error, "cannot fetch a job, retrying");
                    }
                    sleep(RETRY_PAUSE).await;
                }
            }
        }
    }

    /// Chooses the executor of the first of the runner's labels that the job names.
    fn setup(&self, task: &Task, directory: PathBuf) -> Setup {
        let workflow = Workflow::parse(&task.workflow_payload).unwrap_or_default();
        let runs_on = match workflow.jobs.first().map(|job| &job.body) {
            Some(JobBody::Steps(job)) => job.runs_on.to_value(),
            _ => ci_workflow::Value::Null,
        };
        let is_named = |name: &str| {
            runs_on
                .items()
                .iter()
                .any(|it| it.to_text().to_lowercase() == name)
        };
        let label = self.labels.iter().find(|(name, _)| is_named(name));

        Setup {
            name: format!("{}{}", self.directory.job_prefix(), task.id),
            runner_name: self.name.clone(),
            server_url: self.client.credentials.url.clone(),
            http: self.client.http.clone(),
            directory,
            host_paths: Some(self.host_paths.clone()),
            tool_cache: self.tool_cache.clone(),
            executor: label.unwrap_or(&self.labels[0]).1.clone(),
            settings: self.settings.clone(),
        }
    }
}
