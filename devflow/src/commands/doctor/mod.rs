//! `devflow doctor`: checks an installation without locking or changing its data directory.

mod advisories;
mod breaks;
mod certificates;
mod clocks;
mod configuration;
mod database;
mod disk;
mod location;
mod peers;
mod report;

use std::fs::File;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, anyhow, ensure};
use clap::Args;
use runtime::Runtime;
use storage_node_server::directory::DataDirectory;

use self::report::{Check, Report};
use super::{block_on, identity};
use crate::cli::ForgeArguments;
use crate::config::Config;

/// The time that a peer or a database has to respond.
const TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Debug, Args)]
pub(crate) struct DoctorArguments {
    #[command(flatten)]
    common: ForgeArguments,
    /// Print the results as JSON
    #[arg(long)]
    json: bool,
    /// Only print the AppArmor profile that lets this program start sandboxed jobs.
    #[arg(long, conflicts_with = "json")]
    apparmor_profile: bool,
}

/// The command that a data directory is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    Serve,
    Node,
    Frontend,
}

/// The installation that is checked.
struct Subject {
    config: Config,
    role: Role,
    is_running: bool,
    runtime: Runtime,
}

impl Subject {
    fn open(config: Config) -> anyhow::Result<Self> {
        let data = &config.data;
        std::fs::read_dir(data).with_context(|| format!("open {}", data.display()))?;
        DataDirectory::check(data)?;
        let place = std::fs::read(identity::directory(data).join("place.json")).ok();
        let place = place.map(|bytes| serde_json::from_slice::<identity::Place>(&bytes));
        let role = match place.transpose().context("read identity/place.json")? {
            None => Role::Serve,
            Some(place) if place.listen.is_some() => Role::Node,
            Some(_) => Role::Frontend,
        };
        Ok(Self {
            is_running: is_locked(data),
            config,
            role,
            runtime: Runtime::real(),
        })
    }

    fn describe(&self) -> String {
        let command = match self.role {
            Role::Serve => "serve",
            Role::Node => "storage-node",
            Role::Frontend => "frontend",
        };
        let state = if self.is_running {
            "running"
        } else {
            "stopped"
        };
        let data = self.config.data.display();
        format!("{data} is for `devflow {command}`, which is {state}")
    }

    /// Fails if `work` takes longer than [`TIMEOUT`].
    async fn in_time<T, E: Into<anyhow::Error>>(
        &self,
        work: impl Future<Output = Result<T, E>>,
    ) -> anyhow::Result<T> {
        tokio::select! {
            result = Box::pin(work) => result.map_err(Into::into),
            () = self.runtime.clock.sleep(TIMEOUT) => Err(anyhow!("no response within {TIMEOUT:?}")),
        }
    }
}

/// Returns whether a process holds the directory's lock. The probe releases it at once.
fn is_locked(data: &Path) -> bool {
    File::open(data.join("lock")).is_ok_and(|lock| lock.try_lock_shared().is_err())
}

/// Runs all checks and prints their results. Fails if one of them does.
pub(crate) fn run(arguments: &DoctorArguments) -> anyhow::Result<()> {
    if arguments.apparmor_profile {
        println!("{}", super::sandbox::apparmor_profile().trim_end());
        return Ok(());
    }
    let mut report = Report::default();
    block_on(async {
        Box::pin(examine(arguments, &mut report)).await;
        Ok(())
    })?;
    report.print(arguments.json);
    ensure!(report.failures() == 0, "{}", report.summary());
    Ok(())
}

async fn examine(arguments: &DoctorArguments, report: &mut Report) {
    let config = match Config::load_forge(&arguments.common, None) {
        Ok(config) => config,
        Err(error) => return report.fail(Check::Configuration, error, configuration::FIX),
    };
    let subject = match Subject::open(config) {
        Ok(subject) => subject,
        Err(error) => {
            let fix =
                "pass the server's data directory with --data, and run this as the server's user";
            return report.fail(Check::Directory, error, fix);
        }
    };
    report.pass(Check::Directory, subject.describe());
    configuration::check(&subject, report);
    disk::check(&subject, report);
    clocks::check_local(&subject, report);
    certificates::check_https(&subject, report);
    let mut links = None;
    if subject.role != Role::Serve {
        match certificates::check_identity(&subject, report) {
            Some(identity) => links = peers::check(&subject, &identity, report).await,
            None => report.skip(Check::Peers, "the cluster certificate cannot be used"),
        }
    }
    database::check(&subject, links, report).await;
    if subject.role == Role::Serve {
        check_sandbox(report).await;
    }
}

/// Only `serve --runner` needs the sandbox, so a machine without bubblewrap has no fault.
async fn check_sandbox(report: &mut Report) {
    match (
        super::attached_runner::try_sandbox().await,
        super::sandbox::kernel_remedy(),
    ) {
        (Ok(()), _) => report.pass(Check::Sandbox, "sandboxed CI jobs can start"),
        (Err(error), Some(remedy)) => report.warn(
            Check::Sandbox,
            format!("sandboxed CI jobs cannot start: {error:#}"),
            &remedy,
        ),
        (Err(_), None) => report.skip(
            Check::Sandbox,
            format!(
                "there is no sandbox, which `serve --runner` needs. {}",
                super::sandbox::remedy()
            ),
        ),
    }
}
