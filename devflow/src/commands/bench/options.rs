//! The arguments of `devflow bench`.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, ensure};
use benches_load::Plan;
use clap::{Args, Subcommand, ValueEnum};

use crate::config::{parse_size, read_text_or_stdin};

#[derive(Debug, Subcommand)]
pub(crate) enum BenchCommand {
    /// Write and read blobs: directly on the storage nodes with --data, or as files in pushes and
    /// fetches with --url
    Blobs(BlobsArguments),
    /// Push small commits to branches
    Refs(RefsArguments),
    /// Run concurrent full clones, each on a new connection
    Clones(ClonesArguments),
    /// Publish and download npm packages
    Packages(RegistryArguments),
    /// Push and pull container images of one layer
    Images(RegistryArguments),
    /// Run CI jobs on the forge's runners: the time to a job's start, and jobs per second
    Ci(CiArguments),
    /// Write through several frontends while you inject faults, and report lost writes, stale reads and outages.
    Verify(super::verify::VerifyArguments),
}

/// The server under test and its credentials.
#[derive(Clone, Debug, Args)]
pub(crate) struct Target {
    /// URL of the forge, such as http://localhost:3000
    #[arg(long, value_name = "URL")]
    pub(crate) url: Option<String>,
    /// User name; a temporary access token is created for the run
    #[arg(long, value_name = "NAME", requires = "password_file")]
    pub(crate) user: Option<String>,
    /// File with the user's password, or `-` for standard input
    #[arg(long, value_name = "FILE", requires = "user")]
    pub(crate) password_file: Option<PathBuf>,
    /// File with an access token that can write repositories or packages, or `-` for standard input
    #[arg(long, value_name = "FILE", conflicts_with = "user")]
    pub(crate) token_file: Option<PathBuf>,
}

/// The duration and intensity of a run.
#[derive(Clone, Debug, Args)]
pub(crate) struct Load {
    /// Number of concurrent operations; each value is a separate run
    #[arg(long, value_name = "N,…", value_delimiter = ',', default_value = "8")]
    pub(crate) concurrency: Vec<usize>,
    /// Start operations at this fixed rate (open loop) instead of as fast as they complete
    #[arg(long, value_name = "PER SECOND")]
    pub(crate) rate: Option<f64>,
    /// Measured duration of each run
    #[arg(long, value_name = "SECONDS", default_value_t = 30.0)]
    pub(crate) seconds: f64,
    /// Unmeasured warm-up before each run
    #[arg(long, value_name = "SECONDS", default_value_t = 3.0)]
    pub(crate) warm_up: f64,
    /// Timeout of one operation
    #[arg(long, value_name = "SECONDS", default_value_t = 60.0)]
    pub(crate) limit: f64,
    /// Write an HTML report with latency charts to this file
    #[arg(long, value_name = "FILE")]
    pub(crate) html: Option<PathBuf>,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Debug, Args)]
pub(crate) struct BlobsArguments {
    #[command(flatten)]
    pub(crate) target: Target,
    /// Data directory of a frontend or node, whose certificate is used to connect
    #[arg(long, value_name = "DIR", conflicts_with = "url")]
    pub(crate) data: Option<PathBuf>,
    /// Blob sizes, such as 64KiB,1MiB; each value is a separate run
    #[arg(long, value_name = "SIZE,…", value_delimiter = ',', default_value = "1MiB", value_parser = size)]
    pub(crate) size: Vec<usize>,
    /// Skip the reads
    #[arg(long)]
    pub(crate) write_only: bool,
    #[command(flatten)]
    pub(crate) load: Load,
}

#[derive(Debug, Args)]
pub(crate) struct RefsArguments {
    #[command(flatten)]
    pub(crate) target: Target,
    /// Number of repositories; each worker pushes to its own branches
    #[arg(long, value_name = "N", default_value_t = 8)]
    pub(crate) repositories: usize,
    #[command(flatten)]
    pub(crate) load: Load,
}

#[derive(Debug, Args)]
pub(crate) struct ClonesArguments {
    #[command(flatten)]
    pub(crate) target: Target,
    /// Clone this existing repository instead of a generated one
    #[arg(long, value_name = "OWNER/NAME")]
    pub(crate) repository: Option<String>,
    /// Number of files in the generated repository
    #[arg(long, value_name = "N", default_value_t = 200)]
    pub(crate) files: usize,
    /// Size of each file
    #[arg(long, value_name = "SIZE", default_value = "16KiB", value_parser = size)]
    pub(crate) size: usize,
    #[command(flatten)]
    pub(crate) load: Load,
}

#[derive(Debug, Args)]
pub(crate) struct RegistryArguments {
    #[command(flatten)]
    pub(crate) target: Target,
    /// Sizes of a package's content or an image's layer; each value is a separate run
    #[arg(long, value_name = "SIZE,…", value_delimiter = ',', default_value = "64KiB", value_parser = size)]
    pub(crate) size: Vec<usize>,
    /// Skip the downloads
    #[arg(long)]
    pub(crate) write_only: bool,
    #[command(flatten)]
    pub(crate) load: Load,
}

#[derive(Debug, Args)]
pub(crate) struct CiArguments {
    #[command(flatten)]
    pub(crate) target: Target,
    /// Label of the runners that take the jobs
    #[arg(long, value_name = "LABEL", default_value = "self-hosted")]
    pub(crate) runs_on: String,
    /// Event that starts each run
    #[arg(long, value_enum, default_value_t = Trigger::Push)]
    pub(crate) trigger: Trigger,
    #[command(flatten)]
    pub(crate) load: Load,
}

/// The event that starts a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Trigger {
    /// A push of a new branch
    Push,
    /// A `workflow_dispatch` request
    Dispatch,
}

/// The largest file or blob that is made, and the largest repository.
const MAX_SIZE: usize = 1 << 30;

fn size(text: &str) -> Result<usize, String> {
    let bytes = usize::try_from(parse_size(text)?).ok();
    bytes
        .filter(|bytes| (1..=MAX_SIZE).contains(bytes))
        .ok_or_else(|| format!("{text} is not between 1 B and 1 GiB"))
}

impl Target {
    /// The token, without the line's end.
    pub(super) fn token(&self) -> anyhow::Result<Option<String>> {
        self.token_file.as_deref().map(secret).transpose()
    }

    /// The name and the password.
    pub(super) fn password(&self) -> anyhow::Result<Option<(String, String)>> {
        let (Some(user), Some(file)) = (&self.user, &self.password_file) else {
            return Ok(None);
        };
        Ok(Some((user.clone(), secret(file)?)))
    }
}

fn secret(file: &Path) -> anyhow::Result<String> {
    let text = read_text_or_stdin(file)?;
    let secret = text.trim_end_matches(['\r', '\n']);
    ensure!(!secret.is_empty(), "{} is empty", file.display());
    Ok(secret.to_owned())
}

impl Load {
    /// One plan for each concurrency, checked before anything is made.
    pub(super) fn plans(&self) -> anyhow::Result<Vec<Plan>> {
        let time = |seconds: f64, name: &str| {
            Duration::try_from_secs_f64(seconds)
                .with_context(|| format!("--{name} {seconds}: expected a number of seconds"))
        };
        let plan = |workers: &usize| {
            let plan = Plan {
                workers: *workers,
                rate: self.rate,
                warm_up: time(self.warm_up, "warm-up")?,
                duration: time(self.seconds, "seconds")?,
                limit: time(self.limit, "limit")?,
            };
            plan.check()?;
            Ok(plan)
        };
        self.concurrency.iter().map(plan).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::size;

    #[test]
    fn sizes_have_a_number_and_perhaps_a_unit() {
        assert_eq!(size("17"), Ok(17));
        assert_eq!(size("64KiB"), Ok(65_536));
        assert_eq!(size("1GiB"), Ok(1 << 30));
        assert_eq!(size("1 KiB"), Ok(1024));
        assert_eq!(size("1kb"), Ok(1000));
        for wrong in ["", "KiB", "1 parsec", "0", "2GiB", "99999999999GiB", "-1"] {
            assert!(size(wrong).is_err(), "{wrong}");
        }
    }
}
