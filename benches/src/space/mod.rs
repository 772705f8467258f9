//! The disk space that packages take beside restic and Gitea, and the memory that a large model needs.

mod conversion;
mod fine_tunes;
mod large_model;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, ensure};
use clap::Args;
use jepsen::harness::{ADMINISTRATOR, PASSWORD, Process, devflow, serve};

use crate::git::child::Daemon;
use crate::git::http::{Connection, Request, Target};
use crate::processes::processor_time;
use crate::registry::client::{Content, Image};
use crate::registry::servers;
use crate::report::{Goal, Report};
use crate::stores::{entries, restic, usage};
use crate::web::client;

/// The inputs. Each selects the figures that need it.
#[derive(Debug, Args)]
pub(crate) struct Options {
    /// Directories whose files are successive versions, as `benches/samples` writes them.
    #[arg(long, value_name = "DIRECTORY", num_args = 1..)]
    versions: Vec<PathBuf>,
    /// Directories of similar gzip or zip files, whose conversion and download are timed.
    #[arg(long, value_name = "DIRECTORY", num_args = 1..)]
    conversion: Vec<PathBuf>,
    /// A safetensors file, of which five fine-tunes are stored.
    #[arg(long, value_name = "FILE")]
    model: Option<PathBuf>,
    /// The size of a model to upload and download with `hf`.
    #[arg(long, value_name = "MIB", requires = "hf")]
    large_model_mib: Option<usize>,
    /// The command line of `huggingface_hub`.
    #[arg(long, value_name = "PATH")]
    hf: Option<PathBuf>,
    /// The Gitea binary. Without it Gitea is left out.
    #[arg(long, value_name = "PATH")]
    gitea: Option<PathBuf>,
}

pub(crate) fn run(options: &Options) -> anyhow::Result<()> {
    let has_content = !options.versions.is_empty() || options.model.is_some();
    ensure!(
        has_content || !options.conversion.is_empty() || options.large_model_mib.is_some(),
        "name an input: --versions, --conversion, --model or --large-model-mib"
    );
    if has_content {
        measure_space(options)?.print();
    }
    for directory in &options.conversion {
        conversion::measure(&entries(directory)?)?.print();
    }
    if let (Some(mib), Some(hf)) = (options.large_model_mib, &options.hf) {
        large_model::measure(hf, mib)?.print();
    }
    Ok(())
}

fn measure_space(options: &Options) -> anyhow::Result<Report> {
    let directory = tempfile::tempdir()?;
    // Gitea runs as another user.
    fs::set_permissions(
        directory.path(),
        std::os::unix::fs::PermissionsExt::from_mode(0o755),
    )?;
    let mut stores = Stores::start(directory.path(), options.gitea.as_deref())?;
    let mut report = Report::new("Bytes stored of bytes received", "DevFlow", "the other");
    for versions in &options.versions {
        let name = versions.file_name().unwrap_or_default().to_string_lossy();
        let added = stores.add(&entries(versions)?)?;
        added.report(&name, Goal::Most(1.2), &mut report);
    }
    if let Some(model) = &options.model {
        let files = fine_tunes::write(model, directory.path())?;
        let added = stores.add(&files)?;
        added.report("fine-tunes", Goal::None, &mut report);
        let copies = added.devflow as f64 / fs::metadata(model)?.len() as f64;
        report.alone(
            "fine-tunes, in sizes of the model",
            "",
            copies,
            Goal::Most(1.5),
        );
    }
    let total = stores.usage()?;
    total.report("all", Goal::None, &mut report);
    let saving = 100.0 * (1.0 - total.share(total.devflow));
    report.alone("saving on all", "%", saving, Goal::Least(40.0));
    Ok(report)
}

/// Bytes that were received, and the bytes of content that each store has on disk for them.
#[derive(Clone, Copy)]
struct Usage {
    received: u64,
    devflow: u64,
    restic: u64,
    gitea: Option<u64>,
}

impl Usage {
    fn share(self, bytes: u64) -> f64 {
        bytes as f64 / self.received.max(1) as f64
    }

    fn report(self, name: &str, goal: Goal, report: &mut Report) {
        let what = format!("{name}, {} MiB", self.received >> 20);
        let pair = |theirs| [(self.share(self.devflow), self.share(theirs))];
        report.pairs(&format!("{what}; restic"), "", &pair(self.restic), goal);
        if let Some(gitea) = self.gitea {
            report.pairs(&format!("{what}; Gitea"), "", &pair(gitea), Goal::None);
        }
    }
}

/// The stores that are compared. The registries receive each file as the layer of an image.
struct Stores<'a> {
    directory: &'a Path,
    devflow: Process,
    admin: Target,
    gitea: Option<(Daemon, Image)>,
    received: u64,
}

/// Restarts a server so that it converts archives and frees their space within seconds.
fn convert_at_once(server: &mut Process) -> anyhow::Result<()> {
    server.stop()?;
    let settings = [
        ("FRONTEND__BLOBS__KEEP_ORIGINAL", "0s"),
        ("FRONTEND__BLOBS__GRACE", "2s"),
        ("FRONTEND__BLOBS__COLLECT_SCHEDULE", "@every 1s"),
        ("NODE__VOLUME_BYTES", "8388608"),
    ];
    server.add_variables(settings.map(|(name, it)| (format!("DEVFLOW_{name}"), it.to_owned())));
    server.restart()
}

fn wait_until_stable(read: impl Fn() -> anyhow::Result<u64>) -> anyhow::Result<()> {
    let mut last = read()?;
    loop {
        std::thread::sleep(Duration::from_secs(6));
        let now = read()?;
        if std::mem::replace(&mut last, now) == now {
            return Ok(());
        }
    }
}

/// Reads a counter of the blob service.
fn counter(admin: &Target, name: &str) -> anyhow::Result<u64> {
    let read = |body: &mut dyn std::io::Read| Ok(std::io::read_to_string(body)?);
    let metrics = Connection::open(admin)?.send(Request::get("/metrics"), read)?;
    let series = format!("devflow_blob_{name}_total ");
    let count = metrics.lines().find_map(|it| it.strip_prefix(&series));
    Ok(count.context("the metric is missing")?.parse()?)
}

impl<'a> Stores<'a> {
    /// Waits until conversions neither read nor compute, and collections free nothing more.
    fn settle(&self) -> anyhow::Result<()> {
        let data = self.directory.join("devflow");
        let server = self.devflow.id().context("the server has ended")?;
        // On a busy machine, a conversion can compute for long between two reads.
        wait_until_stable(|| {
            let time = processor_time(server)?.as_millis() as u64 / 250;
            Ok(counter(&self.admin, "fetched_bytes")? + time)
        })?;
        wait_until_stable(|| {
            let mut collect = Command::new(devflow()?);
            collect.args(["cluster", "collect", "--fast", "--data"]);
            let status = collect.arg(&data).output()?.status;
            ensure!(status.success(), "devflow cluster collect: {status}");
            usage(&data.join("volumes"))
        })
    }

    fn start(directory: &'a Path, gitea: Option<&Path>) -> anyhow::Result<Self> {
        let gitea = gitea.map(|program| servers::gitea(program, directory));
        let mut devflow = serve("devflow", directory)?;
        convert_at_once(&mut devflow)?;
        Ok(Self {
            directory,
            admin: client::with_token(devflow.listener("http")?, ADMINISTRATOR, PASSWORD)?,
            devflow,
            gitea: gitea.transpose()?,
            received: 0,
        })
    }

    /// Stores files everywhere, and returns what they add.
    fn add(&mut self, files: &[PathBuf]) -> anyhow::Result<Usage> {
        let before = self.usage()?;
        for file in files {
            let layer = Content::new(fs::read(file)?);
            self.received += layer.bytes.len() as u64;
            let tag = format!("v{}", self.received);
            // A token would expire during a long run.
            let image = servers::devflow(&self.devflow)?;
            image.push(&tag, &[&layer])?;
            if let Some((_, image)) = &self.gitea {
                image.push(&tag, &[&layer])?;
            }
        }
        self.settle()?;
        for file in files {
            servers::devflow(&self.devflow)?.pull_blob(&Content::new(fs::read(file)?))?;
        }
        restic(&self.directory.join("restic"), files, "auto")?;
        let after = self.usage()?;
        Ok(Usage {
            received: after.received - before.received,
            devflow: after.devflow.saturating_sub(before.devflow),
            restic: after.restic - before.restic,
            gitea: (after.gitea.zip(before.gitea)).map(|(after, before)| after - before),
        })
    }

    fn usage(&self) -> anyhow::Result<Usage> {
        let of = |name| match self.directory.join(name) {
            path if path.exists() => usage(&path),
            _ => Ok(0),
        };
        let gitea = self.gitea.as_ref().map(|_| of("gitea/data/packages"));
        Ok(Usage {
            received: self.received,
            devflow: usage(&self.directory.join("devflow/volumes"))?,
            restic: of("restic")?,
            gitea: gitea.transpose()?,
        })
    }
}
