//! Configuration: defaults, then the TOML file, then `DEVFLOW_SECTION__KEY`
//! variables, then flags.

mod address;
mod backup;
mod choice;
mod cluster;
mod database;
mod import;
mod layer;
mod mail;
mod outbound;
mod platform;
mod review;
mod secrets;
mod size;
mod sso;
mod stored;
#[cfg(test)]
mod tests;
mod text;

use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use figment::Figment;
use frontend::ServerCertificate;
use runtime::Timestamp;
use serde::Deserialize;

pub(crate) use address::{Address, parse_host};
pub(crate) use cluster::{ClusterConfig, bulk_address};
use database::DatabaseConfig;
pub(crate) use database::SecretUrl;
use layer::Layer;
use secrets::SecretsConfig;
pub(crate) use secrets::default_key_file;
pub(crate) use size::{parse_rate, parse_size};
pub(crate) use stored::GivenValues;
pub(crate) use text::{read_text, read_text_or_stdin};

use crate::cli::{Common, ListenArguments};
use crate::telemetry::{LogConfig, TracingConfig};

/// Everything that can be configured.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Config {
    /// Where all data is kept.
    pub(crate) data: PathBuf,
    /// The nodes and the join secret of a cluster that forms by itself.
    pub(crate) cluster: ClusterConfig,
    /// The metadata database.
    pub(crate) database: DatabaseConfig,
    /// The HTTP listener.
    pub(crate) http: HttpConfig,
    /// Git over SSH.
    pub(crate) ssh: SshConfig,
    /// The administrator that a first start makes.
    pub(crate) admin: AdminConfig,
    /// Access to `/metrics`.
    pub(crate) metrics: MetricsConfig,
    /// Outgoing mail.
    mail: platform_outbound::MailConfig,
    /// Outbound HTTP requests.
    outbound: platform_outbound::OutboundConfig,
    /// The OAuth applications of the import wizard.
    import: integrations_import::Config,
    /// The keys that encrypt secrets at rest.
    pub(crate) secrets: SecretsConfig,
    /// Logging.
    pub(crate) log: LogConfig,
    /// The export of traces.
    pub(crate) tracing: TracingConfig,
    /// The storage node.
    pub(crate) node: storage_node_server::Config,
    /// Git, REST and pages.
    pub(crate) frontend: frontend::Config,
    /// Identity providers.
    sso: frontend_sso::Config,
    /// The package registry.
    pub(crate) registry: registry_core::Config,
    /// The index of code.
    pub(crate) search: search_code::Config,
    /// Continuous integration.
    pub(crate) ci: ci_engine::Config,
    /// The review by a language model.
    review: review_model::Config,
    /// Signing in with passkeys.
    pub(crate) passkeys: frontend_passkeys::Config,
    /// DevFlow Hub, Runtime and Analytics.
    platform: integrations_devflow::Config,
    /// Security scanning.
    pub(crate) security: review_findings::Config,
    /// The sources of advisories and of packages' latest versions.
    pub(crate) advisories: review_dependencies::Config,
    /// The copy of the dependency graph in Neo4j.
    neo4j: review_dependencies::Neo4jConfig,
    /// Outside scanners.
    pub(crate) scanners: review_sarif::Config,
    /// The CI runner.
    pub(crate) runner: ci_runner::daemon::Config,
    /// Timeouts and routing of the storage client.
    pub(crate) storage: storage_node_client::tier::Config,
    /// With `serve --runner`, the options that the runner shares with the server.
    #[serde(skip)]
    pub(crate) attached_runner: Option<Common>,
    /// Dangers of this configuration, for the administration overview.
    #[serde(skip)]
    pub(crate) warnings: Vec<String>,
    /// The configuration file, and the files of all settings that name a secret. Sandboxes do not see them.
    #[serde(skip)]
    pub(crate) secret_files: Vec<PathBuf>,
    /// Variables that are not settings, but seem to be meant as such.
    #[serde(skip)]
    pub(crate) ignored_variables: Vec<String>,
    pub(crate) backup: integrations_backups::Config,
    /// The values of the file and the variables, without defaults.
    #[serde(skip)]
    pub(crate) given: GivenValues,
}

/// Where HTTP is served.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct HttpConfig {
    /// The address; port 0 takes a free one.
    pub(crate) address: Address,
    /// With a certificate, the address serves HTTPS.
    pub(crate) tls: TlsConfig,
}

/// The certificate of HTTPS: both files, or none.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct TlsConfig {
    /// The certificate and those of its authorities, in PEM.
    pub(crate) certificate: Option<PathBuf>,
    /// Its private key, in PEM.
    pub(crate) key: Option<PathBuf>,
}

/// Where SSH is served.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct SshConfig {
    /// Whether SSH is served.
    pub(crate) enabled: bool,
    /// The address; port 0 takes a free one. The default is used only if it is free.
    pub(crate) address: Option<Address>,
}

/// The first administrator.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct AdminConfig {
    /// The account's name.
    pub(crate) name: String,
    /// Its password; generated and printed once if there is none.
    pub(crate) password: Option<String>,
}

/// Access to `/metrics`, which by default admits only administrators and is served on the HTTP address.
#[derive(Clone, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct MetricsConfig {
    /// A separate address, which replaces the HTTP address for `/metrics`.
    pub(crate) address: Option<Address>,
    /// The bearer token that admits a request.
    token: Option<String>,
    /// A file with that token.
    token_file: Option<PathBuf>,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            data: PathBuf::from("./devflow-data"),
            cluster: ClusterConfig::default(),
            database: DatabaseConfig::default(),
            http: HttpConfig::default(),
            ssh: SshConfig::default(),
            admin: AdminConfig::default(),
            metrics: MetricsConfig::default(),
            mail: platform_outbound::MailConfig::default(),
            outbound: platform_outbound::OutboundConfig::default(),
            import: integrations_import::Config::default(),
            secrets: SecretsConfig::default(),
            log: LogConfig::default(),
            tracing: TracingConfig::default(),
            node: storage_node_server::Config::default(),
            frontend: frontend::Config::default(),
            sso: frontend_sso::Config::default(),
            registry: registry_core::Config::default(),
            search: search_code::Config::default(),
            ci: ci_engine::Config::default(),
            review: review_model::Config::default(),
            passkeys: frontend_passkeys::Config::default(),
            platform: integrations_devflow::Config::default(),
            security: review_findings::Config::default(),
            advisories: review_dependencies::Config::default(),
            neo4j: review_dependencies::Neo4jConfig::default(),
            scanners: review_sarif::Config::default(),
            runner: ci_runner::daemon::Config::default(),
            storage: storage_node_client::tier::Config::default(),
            attached_runner: None,
            warnings: Vec::new(),
            secret_files: Vec::new(),
            ignored_variables: Vec::new(),
            backup: Default::default(),
            given: GivenValues::default(),
        }
    }
}

impl Default for HttpConfig {
    fn default() -> Self {
        Self {
            address: Address::loopback(3000),
            tls: TlsConfig::default(),
        }
    }
}

impl TlsConfig {
    /// Reads both files, if they are named.
    pub(crate) fn open(&self, now: Timestamp) -> anyhow::Result<Option<ServerCertificate>> {
        match (&self.certificate, &self.key) {
            (None, None) => Ok(None),
            (Some(certificate), Some(key)) => {
                let opened = ServerCertificate::open(certificate.clone(), key.clone(), now);
                opened.map(Some).context("serve HTTPS")
            }
            _ => bail!("set both http.tls.certificate and http.tls.key, or neither"),
        }
    }
}

impl Default for SshConfig {
    fn default() -> Self {
        Self {
            enabled: true,
            address: None,
        }
    }
}

impl Default for AdminConfig {
    fn default() -> Self {
        Self {
            name: "admin".to_owned(),
            password: None,
        }
    }
}

impl std::fmt::Debug for AdminConfig {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("AdminConfig")
            .field("name", &self.name)
            .finish_non_exhaustive()
    }
}

impl MetricsConfig {
    /// Returns the token, if one is configured. An empty one is an error.
    pub(crate) fn read_token(&self) -> anyhow::Result<Option<String>> {
        let text = match (&self.token, &self.token_file) {
            (None, None) => return Ok(None),
            (Some(token), None) => token.clone(),
            (None, Some(file)) => read_text(file).context("metrics.token_file")?,
            (Some(_), Some(_)) => bail!("set metrics.token or metrics.token_file, not both"),
        };
        let token = text.trim();
        ensure!(
            !token.is_empty() && token.bytes().all(|byte| byte.is_ascii_graphic()),
            "the metrics token must be one word of printable ASCII characters"
        );
        Ok(Some(token.to_owned()))
    }
}

impl std::fmt::Debug for MetricsConfig {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("MetricsConfig")
            .field("address", &self.address)
            .finish_non_exhaustive()
    }
}

impl Config {
    /// Merges the file, the environment and the flags.
    pub(crate) fn load(common: &Common, listen: Option<&ListenArguments>) -> anyhow::Result<Self> {
        let config = Self::from_layers(config_file(common).as_deref(), environment());
        let mut config = config.context("read the configuration")?;
        config.data = common.data.clone().unwrap_or(config.data);
        if let Some(listen) = listen.cloned() {
            config.http.address = listen.http.unwrap_or(config.http.address);
            config.ssh.address = listen.ssh.or(config.ssh.address);
            config.metrics.address = listen.metrics.or(config.metrics.address);
        }
        Ok(config)
    }

    /// Returns the existing files and directories that no sandbox may see.
    pub(crate) fn private_paths(&self) -> Vec<PathBuf> {
        let named = [
            Some(self.data.clone()),
            Some(self.secrets.file(&self.data)),
            self.http.tls.key.clone(),
            Some(self.node.cold.url.trim_start_matches("file://").into()),
        ];
        let all = named.iter().flatten().chain(&self.secret_files);
        all.filter_map(|path| path.canonicalize().ok()).collect()
    }

    fn from_layers(
        file: Option<&Path>,
        variables: impl IntoIterator<Item = (String, String)>,
    ) -> anyhow::Result<Self> {
        let mut figment = Figment::new();
        if let Some(file) = file {
            figment = figment.merge(Layer::from_file(file)?);
        }
        let (layers, ignored_variables) = Layer::from_environment(variables)?;
        let figment = layers.into_iter().fold(figment, Figment::merge);
        Ok(Self {
            ignored_variables,
            given: GivenValues(figment.extract()?),
            secret_files: layer::secret_files("", &figment.extract()?)
                .into_iter()
                .chain(file.map(Path::to_owned))
                .collect(),
            ..choice::extract(figment)?
        })
    }
}

/// Returns the file that `--config` or `DEVFLOW_CONFIG` names.
pub(crate) fn config_file(common: &Common) -> Option<PathBuf> {
    let named = environment().find(|(name, file)| name == "DEVFLOW_CONFIG" && !file.is_empty());
    common.config.clone().or(named.map(|(_, file)| file.into()))
}

/// Returns the environment. Unlike `std::env::vars`, it does not panic on invalid UTF-8.
pub(crate) fn environment() -> impl Iterator<Item = (String, String)> {
    let lossy = |text: std::ffi::OsString| text.to_string_lossy().into_owned();
    std::env::vars_os().map(move |(name, value)| (lossy(name), lossy(value)))
}
