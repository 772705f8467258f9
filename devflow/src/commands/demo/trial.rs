//! The trial site: a `devflow serve` on a data directory of its own.

use std::fs::{self, File};
use std::io::ErrorKind;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::process::Stdio;

use anyhow::{Context, bail, ensure};
use http::Method;
use serde_json::json;
use storage_node_server::directory::DataDirectory;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio_util::sync::CancellationToken;

use super::client::Client;
use super::process::Process;
use super::runs::{self, TemporaryRunner};
use super::sample::{self, ORGANIZATION, REPOSITORY};
use super::{TrialArguments, check_executor, executor_name, generate_password, guard};
use crate::cli::AttachedExecutor;
use crate::commands::identity::write_atomically;
use crate::config::{Address, read_text};

const ADMINISTRATOR: &str = "admin";
const DEFAULT_PORT: u16 = 3000;
const TOKEN_NAME: &str = "devflow-demo";

/// The administrator's first password. This file marks a data directory as a trial's.
const PASSWORD_FILE: &str = "trial-password";

/// Written once the sample is there. Later starts leave the site as its user has changed it.
const FILLED_FILE: &str = "trial-filled";

const LOG_FILE: &str = "trial.log";

/// The files that an interrupted first start may leave before it has written the password.
const EARLY_FILES: [&str; 5] = [
    "lock",
    "format",
    "format.new",
    "trial-password.new",
    "lost+found",
];

struct Trial<'a> {
    data: &'a Path,
    password: String,
    /// The reason why the site has no runner of its own.
    runner_error: Option<anyhow::Error>,
}

/// Runs the site until a signal arrives.
pub(super) async fn run(
    arguments: &TrialArguments,
    shutdown: CancellationToken,
) -> anyhow::Result<()> {
    let trial = Trial {
        data: &arguments.data,
        password: claim_directory(&arguments.data)?,
        runner_error: check_executor(arguments.runner).await.err(),
    };
    announce!("starting the trial site in {}", trial.data.display());
    let mut server = trial.start_server(arguments).await?;
    let supervise = Box::pin(trial.supervise(&mut server));
    let result = shutdown.run_until_cancelled(supervise).await;
    server.stop().await;
    result.unwrap_or(Ok(()))
}

/// Makes a new directory a trial's, refuses any other that is not one, and returns the password.
fn claim_directory(data: &Path) -> anyhow::Result<String> {
    let (file, name) = (data.join(PASSWORD_FILE), data.display());
    if data.exists() && !file.exists() {
        for entry in fs::read_dir(data).with_context(|| format!("read {name}"))? {
            let entry = entry?.file_name();
            ensure!(
                EARLY_FILES.iter().any(|early| entry == *early),
                "{name} is not empty and holds no trial site: choose another directory with --data"
            );
        }
    }
    let directory = DataDirectory::open(data)?;
    if !file.exists() {
        write_atomically(&directory.path().join(PASSWORD_FILE), &generate_password())?;
    }
    Ok(read_text(&file)?.trim().to_owned())
}

/// Returns the default address, or one with a free port if that is in use.
async fn default_address() -> Address {
    let address = Address::loopback(DEFAULT_PORT);
    let is_in_use = |error: &std::io::Error| error.kind() == ErrorKind::AddrInUse;
    match address.bind("HTTP").await {
        Err(error) if error.downcast_ref().is_some_and(is_in_use) => Address::loopback(0),
        _ => address,
    }
}

/// Returns the server's HTTP address once it listens, or `None` if it ends before.
async fn read_address(server: &mut Process) -> anyhow::Result<Option<SocketAddr>> {
    let output = server.child.stdout.take();
    let mut lines = BufReader::new(output.context("standard output is piped")?).lines();
    while let Some(line) = lines.next_line().await? {
        if let Some(address) = line.strip_prefix("listening on http://") {
            return Ok(Some(address.parse()?));
        }
    }
    Ok(None)
}

impl Trial<'_> {
    async fn start_server(&self, arguments: &TrialArguments) -> anyhow::Result<Process> {
        let http = match &arguments.http {
            Some(address) => address.clone(),
            None => default_address().await,
        };
        let log = self.data.join(LOG_FILE);
        let mut command = Process::command("serve")?;
        command
            .args(["--http", &http.to_string(), "--data"])
            .arg(self.data)
            .args(arguments.ssh.iter().map(|ssh| format!("--ssh={ssh}")))
            .env("DEVFLOW_ADMIN__PASSWORD", &self.password)
            .stdout(Stdio::piped())
            .stderr(File::options().create(true).append(true).open(log)?);
        if self.runner_error.is_none() {
            command.arg(format!("--runner={}", executor_name(arguments.runner)));
        }
        Process::spawn(&mut command)
    }

    /// Fills the site and announces it. Returns only with an error.
    async fn supervise(&self, server: &mut Process) -> anyhow::Result<()> {
        if let Some(mut address) = read_address(server).await? {
            let visibility = match address.ip().is_loopback() {
                true => "public",
                false => "limited",
            };
            if address.ip().is_unspecified() {
                address.set_ip(Ipv4Addr::LOCALHOST.into());
            }
            let client = Client::new(&format!("http://{address}"), None)?;
            if visibility != "public" && client.get(&format!("orgs/{ORGANIZATION}")).await.is_ok() {
                announce!(
                    "warning: anybody who can reach this address can read the organisation {ORGANIZATION}; \
                     change its visibility in its settings"
                );
            }
            let client = client.with_password(ADMINISTRATOR, &self.password)?;
            if !self.data.join(FILLED_FILE).exists() {
                Box::pin(self.fill(&client, visibility)).await?;
            }
            self.announce(&client).await;
        }
        let status = server.child.wait().await?;
        let log = self.data.join(LOG_FILE);
        let text = String::from_utf8_lossy(&fs::read(&log)?).into_owned();
        let cause = text
            .lines()
            .last()
            .and_then(|it| it.strip_prefix("devflow: "));
        let cause = cause.map_or_else(|| status.to_string(), str::to_owned);
        bail!("the server ended: {cause} (see {})", log.display())
    }

    async fn fill(&self, administrator: &Client, visibility: &str) -> anyhow::Result<()> {
        let tokens = format!("users/{ADMINISTRATOR}/tokens");
        let own = format!("{tokens}/{TOKEN_NAME}");
        administrator.call_if_exists(Method::DELETE, &own).await?;
        let token = json!({"name": TOKEN_NAME, "scopes": ["all"]});
        let token = administrator.post(&tokens, token).await?;
        let client = administrator.with_token(token["sha1"].as_str().unwrap_or_default())?;
        guard::inspect(&client).await?;
        sample::create(&client, visibility).await?;
        // No password has been shown yet, so the only jobs that can reach the host are the sample's.
        let runner = match self.runner_error {
            Some(_) => Some(TemporaryRunner::start(&client, AttachedExecutor::Host, None).await?),
            None => None,
        };
        if !runs::wait(&client).await? {
            let url = client.url();
            announce!("the workflow did not pass: see {url}/{REPOSITORY}/actions");
        }
        if let Some(runner) = runner {
            runner.remove(&client).await?;
        }
        sample::mark_complete(&client).await?;
        administrator.call_if_exists(Method::DELETE, &own).await?;
        let marker = std::path::absolute(self.data.join(FILLED_FILE))?;
        Ok(write_atomically(&marker, "")?)
    }

    async fn announce(&self, client: &Client) {
        let (url, data) = (client.url(), self.data.display());
        let password = match client.get("user").await {
            Ok(_) => self.password.clone(),
            Err(_) => format!(
                "as you set it; to reset it: devflow admin user set-password {ADMINISTRATOR} --data {data}"
            ),
        };
        if let Some(error) = &self.runner_error {
            announce!(
                "\nFurther CI jobs will wait for a runner, because {error:#}.\n\
                 Install bubblewrap and allow user namespaces, or add --runner host to run jobs without a sandbox."
            );
        }
        announce!(
            "\nThe trial site is running.\n\n  \
             address   {url}/{REPOSITORY}\n  \
             user      {ADMINISTRATOR}\n  \
             password  {password}\n\n\
             Ctrl-C stops it, and the same command starts it again. To start over, delete {data}."
        );
    }
}
