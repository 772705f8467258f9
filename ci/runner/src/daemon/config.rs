//! The `[runner]` settings.

use std::path::{Path, PathBuf};
use std::time::Duration;

use ci_executors::{Kind, SandboxSystem};
use serde::Deserialize;

use super::Error;
use crate::job::ToolCache;

/// Settings of a runner.
#[derive(Clone, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// The server's URL.
    pub url: String,
    /// A registration token, needed until the runner is registered.
    pub token: Option<String>,
    /// A file with that token. The program reads it into `token`.
    pub token_file: Option<PathBuf>,
    /// The runner's name; by default the host name.
    pub name: Option<String>,
    /// `LABEL:EXECUTOR` pairs, separated by commas. A label alone has the executor of the one before it.
    pub labels: String,
    /// The number of jobs that run at once.
    pub capacity: usize,
    /// Whether it runs one job and then ends.
    pub ephemeral: bool,
    /// The time without a job after which it ends.
    #[serde(with = "humantime_serde")]
    pub idle_timeout: Option<Duration>,
    /// The time that running jobs get to finish at shutdown before they are cancelled.
    #[serde(with = "humantime_serde")]
    pub shutdown_timeout: Duration,
    /// The address of the Docker API.
    pub docker_host: Option<String>,
    /// The CPUs of each container.
    pub cpus: Option<f64>,
    /// The memory of each container.
    pub memory_bytes: Option<u64>,
    /// The memory of each sandbox; 0 for no limit. By default, seven eighths of the machine's.
    pub sandbox_memory_bytes: Option<u64>,
    /// The processes and threads of each sandbox; 0 for no limit.
    pub sandbox_processes: u64,
    /// More variables that host and sandbox jobs inherit, separated by commas.
    pub pass_env: String,
    /// More certificate authorities for the server, in PEM.
    pub ca_file: Option<PathBuf>,
    /// A directory with tools that every job finds in its tool cache.
    pub tool_cache: Option<PathBuf>,
    /// The total size of the tools that are kept from jobs; 0 to keep none.
    pub tool_cache_bytes: u64,
    /// How sandboxes get the host's programs.
    pub sandbox_system: SandboxSystem,
    /// The time that a host job with a cache waits for its repository's directory.
    #[serde(with = "humantime_serde")]
    pub host_path_wait: Duration,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            url: String::new(),
            token: None,
            token_file: None,
            name: None,
            labels: String::new(),
            capacity: 2,
            ephemeral: false,
            idle_timeout: None,
            shutdown_timeout: Duration::from_secs(30),
            docker_host: None,
            cpus: None,
            memory_bytes: None,
            sandbox_memory_bytes: None,
            sandbox_processes: 16_384,
            pass_env: String::new(),
            ca_file: None,
            tool_cache: None,
            tool_cache_bytes: 10 << 30,
            sandbox_system: SandboxSystem::default(),
            host_path_wait: Duration::from_secs(300),
        }
    }
}

impl std::fmt::Debug for Config {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Config")
            .field("url", &self.url)
            .finish_non_exhaustive()
    }
}

/// The variables that jobs always inherit, besides `LC_*`.
const INHERITED: &str =
    "PATH,HOME,USER,LOGNAME,LANG,TZ,RUSTUP_HOME,JAVA_HOME,GOROOT,SSL_CERT_FILE,SSL_CERT_DIR";

impl Config {
    /// Returns the server's URL without a trailing slash.
    pub fn server_url(&self) -> Result<String, Error> {
        let url = self.url.trim().trim_end_matches('/');
        match reqwest::Url::parse(url) {
            Ok(parsed) if ["http", "https"].contains(&parsed.scheme()) => Ok(url.to_owned()),
            _ => Err(Error::Config(
                "give the server's http:// or https:// address with --url".to_owned(),
            )),
        }
    }

    /// Returns each label in lower case with its executor.
    pub fn parse_labels(&self) -> Result<Vec<(String, Kind)>, Error> {
        let mut labels: Vec<(String, Kind)> = Vec::new();
        for label in self
            .labels
            .split(',')
            .map(str::trim)
            .filter(|it| !it.is_empty())
        {
            let invalid = |problem: &dyn std::fmt::Display| {
                Error::Config(format!("the label {label:?}: {problem}"))
            };
            let (name, kind) = match (label.split_once(':'), labels.last()) {
                (Some((name, kind)), _) => (name, kind.parse().map_err(|error| invalid(&error))?),
                (None, Some((_, kind))) => (label, kind.clone()),
                (None, None) => return Err(invalid(&"add :sandbox or :docker://IMAGE")),
            };
            if kind.image().is_some() && self.docker_host.is_none() {
                return Err(invalid(
                    &"it needs --docker-host, such as unix:///var/run/docker.sock",
                ));
            }
            labels.push((name.to_lowercase(), kind));
        }
        match labels.is_empty() {
            true => Err(Error::Config(
                "give at least one label, as in --labels ubuntu-latest:sandbox".to_owned(),
            )),
            false => Ok(labels),
        }
    }

    /// Returns the tool cache of a runner that has its files in `directory`.
    pub(super) fn open_tool_cache(&self, directory: &Path) -> Result<ToolCache, Error> {
        let check = |path: &PathBuf| {
            let problem = match path.read_dir().and_then(|_| path.canonicalize()) {
                Ok(real) if !directory.starts_with(&real) && !real.starts_with(directory) => {
                    return Ok(real);
                }
                Ok(_) => {
                    "every job reads it, so it must be apart from the runner's data".to_owned()
                }
                Err(error) => error.to_string(),
            };
            Err(Error::Config(format!(
                "runner.tool_cache {}: {problem}",
                path.display()
            )))
        };
        Ok(ToolCache {
            shared: self.tool_cache.as_ref().map(check).transpose()?,
            store: directory.join("tools"),
            max_bytes: self.tool_cache_bytes,
        })
    }

    /// Returns the executors' settings, with the variables of `environment` that jobs may see.
    pub(super) fn settings(
        &self,
        directory: &Path,
        hidden: Vec<PathBuf>,
        environment: Vec<(String, String)>,
    ) -> ci_executors::Settings {
        let names = Vec::from_iter(
            INHERITED
                .split(',')
                .chain(self.pass_env.split(','))
                .map(str::trim),
        );
        let is_passed = |name: &str| names.contains(&name) || name.starts_with("LC_");
        ci_executors::Settings {
            docker_host: self.docker_host.clone(),
            insecure_registry: None,
            cpus: self.cpus,
            memory: self.memory_bytes,
            sandbox_memory: self.sandbox_memory_bytes,
            sandbox_processes: self.sandbox_processes,
            hidden,
            sandbox_system: self.sandbox_system,
            image_cache: Some(directory.join("images")),
            sandbox_cache: Some(directory.join("system")),
            inherited_env: environment
                .into_iter()
                .filter(|(name, _)| is_passed(name))
                .collect(),
        }
    }
}
