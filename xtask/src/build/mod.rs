//! Compiles the workspace in a target directory that all checkouts share.
//!
//! Cargo judges freshness by modification times, and rustc keeps incremental state by path. A new clone would rebuild
//! everything, and an old one could be given another's binaries. So cargo compiles a [copy](sources) of the sources at
//! a fixed path, and one checkout at a time [holds](lock) the directory.

mod code_size;
mod cost;
mod lock;
mod plan;
mod progress;
mod resources;
mod sources;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

pub(crate) use self::cost::Cost;
use crate::files::failed;
use crate::{cargo, tidy};

/// The paths that the compiler reads besides the crates.
const OTHER_SOURCES: [&str; 5] = ["Cargo.lock", "Cargo.toml", "clippy.toml", "deploy", "docs"];

/// The script that decides which crates get incremental state.
const RUSTC_WRAPPER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/rustc-wrapper");

/// The size in GiB above which the compiler's incremental state is deleted.
const MAX_INCREMENTAL_GIB: u64 = 24;

/// The target directory, held for one checkout and with its sources.
struct Workspace {
    target: PathBuf,
    _lock: File,
}

impl Workspace {
    /// Waits until no other checkout uses `target`, and copies `paths` of `checkout` there.
    fn open(checkout: &Path, paths: &BTreeSet<PathBuf>, target: &Path) -> Result<Self, String> {
        let workspace = Self {
            target: target.to_owned(),
            _lock: lock::acquire(target, checkout).map_err(failed("lock", target))?,
        };
        let copy = workspace.sources();
        sources::update(checkout, paths, &copy).map_err(failed("copy the sources to", &copy))?;
        Ok(workspace)
    }

    /// Returns the workspace of this process, which holds it until it ends or becomes another program.
    fn current() -> Result<&'static Self, String> {
        static CURRENT: OnceLock<Result<Workspace, String>> = OnceLock::new();
        let open = || {
            let mut paths = BTreeSet::from(OTHER_SOURCES.map(PathBuf::from));
            for member in tidy::members()? {
                paths.extend(member.path.iter().next().map(PathBuf::from));
            }
            Self::open(&checkout()?, &paths, &cargo::target_directory()?)
        };
        CURRENT.get_or_init(open).as_ref().map_err(String::clone)
    }

    fn sources(&self) -> PathBuf {
        self.target.join("source")
    }

    fn cargo(&self, subcommand: &str) -> Command {
        let mut cargo = Command::new("cargo");
        cargo
            .args([subcommand, "--frozen", "--manifest-path"])
            .arg(self.sources().join("Cargo.toml"))
            .env("CARGO_TARGET_DIR", &self.target)
            // The wrapper is part of the artifacts' names, so a plain cargo that builds here cannot overwrite them.
            .env("RUSTC_WORKSPACE_WRAPPER", "/usr/bin/env")
            // With `CI`, cargo turns incremental compilation off, and then shares no artifact with other builds.
            .env("DEV_IN_CI", std::env::var_os("CI").unwrap_or_default())
            .env_remove("CI");
        let defaults = [
            ("RUSTC_WRAPPER", RUSTC_WRAPPER),
            // Huge pages save rustc, which allocates with jemalloc, most of its page faults.
            ("MALLOC_CONF", "thp:always,metadata_thp:always"),
        ];
        cargo.envs(
            defaults
                .into_iter()
                .filter(|(name, _)| std::env::var_os(name).is_none()),
        );
        cargo
    }
}

/// Returns the absolute path of the checkout.
pub(crate) fn checkout() -> Result<PathBuf, String> {
    std::env::current_dir().map_err(|error| format!("find the checkout: {error}"))
}

/// Returns the copy of the checkout that cargo compiles.
pub(crate) fn source_directory() -> Result<PathBuf, String> {
    Ok(Workspace::current()?.sources())
}

/// Returns a cargo command that compiles the workspace.
pub(crate) fn command(subcommand: &str) -> Result<Command, String> {
    Ok(Workspace::current()?.cargo(subcommand))
}

/// Builds the programs of `devflow` and of `packages` as the tests do, and returns the path of `devflow`.
pub(crate) fn quick(packages: &[&str]) -> Result<PathBuf, String> {
    // With `--examples`, cargo enables the features that tests need, so that nothing is compiled twice.
    programs(&Cost::QUICK, &["--bins", "--examples"], "debug", packages)
}

/// Like [`quick`], with the release profile.
pub(crate) fn release(packages: &[&str]) -> Result<PathBuf, String> {
    programs(&Cost::RELEASE, &["--release"], "release", packages)
}

fn programs(
    cost: &Cost,
    flags: &[&str],
    directory: &str,
    packages: &[&str],
) -> Result<PathBuf, String> {
    let mut cargo = command("build")?;
    cargo.args(flags).args(cargo::ALL_FEATURES);
    cargo.args(packages.iter().flat_map(|name| ["--package", name]));
    cost.run(&mut cargo)?;
    for name in packages {
        keep(&format!("{directory}/{name}"))?;
    }
    keep(&format!("{directory}/devflow"))
}

/// Links or copies a built program into the checkout, where it can run while other checkouts build.
pub(crate) fn keep(program: &str) -> Result<PathBuf, String> {
    let built = Workspace::current()?.target.join(program);
    let kept = checkout()?.join("target/programs").join(program);
    let link = || {
        let version = |path| fs::metadata(path).and_then(|it| Ok((it.len(), it.modified()?)));
        let (size, modified) = version(&built)?;
        if version(&kept).is_ok_and(|kept| kept == (size, modified)) {
            return Ok(());
        }
        kept.parent().map_or(Ok(()), fs::create_dir_all)?;
        // A running program cannot be overwritten, but it can be replaced.
        let new = kept.with_extension(std::process::id().to_string());
        if fs::hard_link(&built, &new).is_err() {
            fs::copy(&built, &new)?;
            File::open(&new)?.set_modified(modified)?;
        }
        fs::rename(new, &kept)
    };
    link().map_err(failed("write", &kept))?;
    Ok(kept)
}

/// Replaces this process with a [kept](keep) program, so that signals reach it. Releases the target directory.
pub(crate) fn exec(program: &Path, first: &[&str], rest: &[String]) -> Result<(), String> {
    let error = Command::new(program).args(first).args(rest).exec();
    Err(failed("run", program)(error))
}

/// Deletes the other builds of the `current` test binaries, unless they are linked from elsewhere.
///
/// Each is `PACKAGE/HASH/out/TARGET-HASH`. A changed dependency changes the hash, and cargo keeps the old file, about
/// 200 MB each time.
pub(crate) fn remove_other_programs(current: &BTreeSet<&Path>) -> Result<(), String> {
    for program in current {
        let name = program.file_name().unwrap_or_default().to_string_lossy();
        let Some((package, (target, _))) = program.ancestors().nth(3).zip(name.rsplit_once('-'))
        else {
            continue;
        };
        for unit in fs::read_dir(package).map_err(failed("list", package))? {
            let hash = unit.map_err(failed("list", package))?.file_name();
            let path = package.join(format!("{0}/out/{target}-{0}", hash.display()));
            if !current.contains(path.as_path())
                && fs::metadata(&path).is_ok_and(|it| it.nlink() == 1)
            {
                fs::remove_file(&path).map_err(failed("delete", &path))?;
            }
        }
    }
    Ok(())
}

/// Deletes the incremental state if it has outgrown its limit. Compiled crates stay.
pub(crate) fn limit_incremental_state() -> Result<(), String> {
    let state = Workspace::current()?.target.join("debug/incremental");
    let usage = Command::new("du").arg("-sk").arg(&state).output();
    let usage = usage.map_err(failed("measure", &state))?.stdout;
    let usage = String::from_utf8_lossy(&usage);
    let kib = usage.split('\t').next().and_then(|kib| kib.parse().ok());
    if kib <= Some(MAX_INCREMENTAL_GIB << 20) {
        return Ok(());
    }
    println!("dev: deleting over {MAX_INCREMENTAL_GIB} GiB of incremental state");
    // Cargo holds this lock while it compiles.
    let lock = File::open(state.with_file_name(".cargo-lock"));
    lock.and_then(|lock| lock.lock().and_then(|()| fs::remove_dir_all(&state)))
        .map_err(failed("delete", &state))
}
