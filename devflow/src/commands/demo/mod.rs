//! `devflow demo`: starts a trial site with sample data, or adds that data to an unused site.
//!
//! The sample is created through the REST API. Each step first looks for its result, so another
//! run completes an interrupted one. Nothing is ever deleted but the command's own token and runner.

mod client;
mod guard;
mod process;
mod runs;
mod sample;
mod trial;

use std::path::{Path, PathBuf};

use clap::Args;
use runtime::Runtime;

use self::client::Client;
use self::guard::SampleState;
use self::runs::TemporaryRunner;
use self::sample::REPOSITORY;
use super::attached_runner::try_sandbox;
use super::block_on;
use super::runner::shutdown_token;
use crate::cli::AttachedExecutor;
use crate::config::{Address, read_text};

/// The random bytes of a generated password.
const PASSWORD_BYTES: usize = 12;

#[derive(Debug, Args)]
pub(crate) struct TrialArguments {
    /// Data directory of the trial site; delete it to start over
    #[arg(long, value_name = "DIR", default_value = "./devflow-trial")]
    data: PathBuf,
    /// HTTP address, as HOST:PORT or :PORT for all interfaces [default: 127.0.0.1:3000, or a free
    /// port if that is in use]
    #[arg(long, value_name = "ADDR")]
    http: Option<Address>,
    /// SSH address, as HOST:PORT or :PORT [default: 127.0.0.1:2222]
    #[arg(long, value_name = "ADDR")]
    ssh: Option<Address>,
    /// Executor of CI jobs on this machine
    #[arg(long, value_enum, value_name = "EXECUTOR", default_value = "sandbox")]
    runner: AttachedExecutor,
    /// Add the sample to this running site instead, which must have no data and no other accounts
    #[arg(long, value_name = "URL", requires = "token_file", conflicts_with_all = ["data", "http", "ssh"])]
    url: Option<String>,
    /// File with an administrator's access token for --url, with write access to the site
    /// administration, repositories, packages, organisations, issues and the account
    #[arg(long, value_name = "FILE", requires = "url")]
    token_file: Option<PathBuf>,
    /// PEM file with certificate authorities to trust for --url
    #[arg(long, value_name = "FILE", requires = "url")]
    ca_file: Option<PathBuf>,
}

pub(crate) fn run(arguments: &TrialArguments) -> anyhow::Result<()> {
    block_on(async {
        let shutdown = shutdown_token(false)?;
        let (Some(url), Some(token_file)) = (&arguments.url, &arguments.token_file) else {
            return Box::pin(trial::run(arguments, shutdown)).await;
        };
        let fill = Box::pin(fill_running_site(arguments, url, token_file));
        let result = shutdown.run_until_cancelled(fill).await;
        result.unwrap_or_else(|| Err(anyhow::anyhow!("interrupted; run it again to continue")))
    })
}

/// Adds the sample to a site that may be reachable by others, so only signed-in users see it.
async fn fill_running_site(
    arguments: &TrialArguments,
    url: &str,
    token_file: &Path,
) -> anyhow::Result<()> {
    let ca_file = arguments.ca_file.as_deref();
    let client = Client::new(url, ca_file)?.with_token(read_text(token_file)?.trim())?;
    let address = format!("{}/{REPOSITORY}", client.url());
    if guard::inspect(&client).await? == SampleState::Complete {
        announce!("the sample is already at {address}; nothing was changed");
        return Ok(());
    }
    sample::create(&client, "limited").await?;
    // The site chooses what its jobs run, so they never get this host unless that was asked for.
    match check_executor(arguments.runner).await {
        Ok(()) => {
            let runner = TemporaryRunner::start(&client, arguments.runner, ca_file).await?;
            let has_passed = runs::wait(&client).await?;
            runner.remove(&client).await?;
            anyhow::ensure!(
                has_passed,
                "the sample was added, but its workflow did not pass: see {address}/actions"
            );
            sample::mark_complete(&client).await?;
        }
        Err(error) => announce!(
            "the workflow runs are left to the site's runners, because {error:#}\n\
             to run them here without a sandbox, repeat the command with --runner host"
        ),
    }
    announce!("the sample is ready: sign in and open {address}");
    Ok(())
}

/// Fails with the cause if this machine cannot run jobs with the executor.
async fn check_executor(executor: AttachedExecutor) -> anyhow::Result<()> {
    match executor {
        AttachedExecutor::Sandbox => Box::pin(try_sandbox()).await,
        AttachedExecutor::Host => Ok(()),
    }
}

/// Returns an executor's name in flags and labels.
fn executor_name(executor: AttachedExecutor) -> &'static str {
    match executor {
        AttachedExecutor::Sandbox => "sandbox",
        AttachedExecutor::Host => "host",
    }
}

fn generate_password() -> String {
    let mut bytes = [0_u8; PASSWORD_BYTES];
    Runtime::real().random.fill(&mut bytes);
    bytes.map(|byte| format!("{byte:02x}")).concat()
}
