//! An earlier release of this repository, built beside the present one.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::cargo;
use crate::suites::LATEST_RELEASE;

/// A profile that builds as quickly as possible. It inherits from `release`, because the `dev`
/// profiles of earlier revisions optimise many crates.
const PROFILE: &str = r#"[profile.earlier]
inherits = "release"
opt-level = 0
debug = false
lto = "off"
codegen-units = 16
incremental = false

[profile.earlier.package]
# Without these, one password check takes seconds.
argon2.opt-level = 2
blake2.opt-level = 2
# Without this, the new release's migrations take minutes on the earlier nodes.
libsqlite3-sys.opt-level = 2
"#;

/// Builds `devflow` of a revision, or of the latest release, and returns its binary.
/// The binary is cached by commit.
///
/// It has a target directory of its own, since cargo takes the crates of two checkouts in
/// one for the same; that is removed with the checkout. Cargo runs in the present checkout,
/// whose configuration selects the system's RocksDB, and downloads only crates that it lacks.
pub(crate) fn build(revision: Option<&str>) -> Result<PathBuf, String> {
    let wanted = revision.unwrap_or(LATEST_RELEASE);
    let commit = git(&["rev-parse", "--verify", &format!("{wanted}^{{commit}}")])?;
    let place = cargo::target_directory()?.join("earlier").join(&commit);
    let binary = place.join("devflow");
    if binary.is_file() {
        return Ok(binary);
    }
    println!("dev: building devflow of {commit}");
    let checkout = place.join("checkout");
    check_out(&commit, &checkout)?;
    let manifest = checkout.join("Cargo.toml");
    let failed = |error| format!("add a profile to {}: {error}", manifest.display());
    let text = fs::read_to_string(&manifest).map_err(failed)?;
    fs::write(&manifest, format!("{text}\n{PROFILE}")).map_err(failed)?;
    let manifest = manifest.to_str().ok_or("the path is not UTF-8")?;
    let own = place.join("target");
    cargo::run(&[
        "build",
        "--locked",
        "--profile=earlier",
        "--package",
        "devflow",
        "--manifest-path",
        manifest,
        "--target-dir",
        own.to_str().ok_or("the path is not UTF-8")?,
    ])?;
    let built = own.join("earlier").join("devflow");
    // By another name first: a copy that was cut short is no binary.
    let aside = place.join("devflow.new");
    fs::copy(&built, &aside).map_err(|error| format!("copy {}: {error}", built.display()))?;
    fs::rename(&aside, &binary).map_err(|error| format!("keep {}: {error}", binary.display()))?;
    for done in [checkout, own] {
        let failed = |error| format!("remove {}: {error}", done.display());
        fs::remove_dir_all(&done).map_err(failed)?;
    }
    Ok(binary)
}

/// Writes the files of a commit, without touching this checkout or what git knows of it.
fn check_out(commit: &str, place: &Path) -> Result<(), String> {
    let failed = |error| format!("write the files of {commit}: {error}");
    fs::create_dir_all(place).map_err(failed)?;
    let archive = place.with_extension("tar");
    let path = |path: &Path| path.to_string_lossy().into_owned();
    git(&[
        "archive",
        "--format=tar",
        "--output",
        &path(&archive),
        commit,
    ])?;
    let status = Command::new("tar")
        .args(["-xf", &path(&archive), "-C", &path(place)])
        .status()
        .map_err(failed)?;
    fs::remove_file(&archive).map_err(failed)?;
    match status.success() {
        true => Ok(()),
        false => Err(format!("unpack the files of {commit}: {status}")),
    }
}

fn git(arguments: &[&str]) -> Result<String, String> {
    let output = Command::new("git")
        .args(arguments)
        .output()
        .map_err(|error| format!("run git: {error}"))?;
    if !output.status.success() {
        let said = String::from_utf8_lossy(&output.stderr);
        return Err(format!("git {}: {}", arguments.join(" "), said.trim()));
    }
    Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
