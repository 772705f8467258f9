//! Checks that `devflow` enables every dependency feature of the workspace.
//!
//! Cargo unifies features over the selected packages only. If another crate enabled more, `./dev test -p CRATE` and
//! `./dev test` would each compile their own copy of that dependency and of everything above it.

use std::collections::BTreeSet;

use crate::cargo;

/// Fails if a dependency has other features in a build of `devflow` than in a build of the workspace.
pub(crate) fn check() -> Result<(), String> {
    let workspace = resolve(&["--workspace"])?;
    let devflow = resolve(&cargo::ALL_FEATURES)?;
    let lacking: Vec<&str> = devflow.difference(&workspace).map(String::as_str).collect();
    if lacking.is_empty() {
        return Ok(());
    }
    Err(format!(
        "another crate enables more features of these dependencies than devflow does: add that crate, or the \
         feature, to the dev-dependencies of devflow/Cargo.toml\n  {}",
        lacking.join("\n  ")
    ))
}

/// Returns one line for each package of a build: its name, version and features.
fn resolve(packages: &[&str]) -> Result<BTreeSet<String>, String> {
    let tree = ["tree", "--frozen", "--prefix=none", "--format={p} [{f}]"];
    let lines = cargo::output(&[&tree[..], packages].concat())?;
    let lines = lines.lines().map(|line| line.trim_end_matches(" (*)"));
    Ok(lines.map(str::to_owned).collect())
}
