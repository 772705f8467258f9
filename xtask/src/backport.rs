//! One fix of openraft 0.10.2, for the release that is pinned. Delete this with the move to that one.
//!
//! openraft allots 1.5 MB of rings for each group. Every heartbeat moves on in them, so that after some minutes a
//! group holds them in memory for good, asleep or not. Here they begin empty and grow as needed. cargo is pointed
//! to a copy of the crate with these changes; a build without it differs in nothing but memory.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The release, as cargo names its directory.
const RELEASE: &str = "openraft-0.10.0-alpha.37";

/// File, what it says, and what it is to say. After a change, remove all of `.cargo`.
const CHANGES: &[(&str, &str, &str)] = &[
    (
        "src/engine/engine_impl.rs",
        "EngineOutput::new(4096)",
        "EngineOutput::default()",
    ),
    (
        "src/raft/mod.rs",
        "ClientResponderQueue::with_capacity(1024 * 8)",
        "ClientResponderQueue::with_capacity(0)",
    ),
    // cargo silences only the lints of what comes from a registry.
    (
        "src/lib.rs",
        "#![deny(unused_qualifications)]",
        "#![allow(warnings)]",
    ),
];

/// The changed copy, made unless it is there. It lies beside the configuration that names it, so that they go together.
pub(crate) fn openraft() -> Result<PathBuf, String> {
    let copy = Path::new(".cargo").join(RELEASE);
    if copy.exists() {
        return Ok(copy);
    }
    let unfinished = Path::new(".cargo/unfinished");
    let failed = |error| format!("make {}: {error}", copy.display());
    fs::create_dir_all(unfinished).map_err(failed)?;
    let mut cp = Command::new("cp");
    cp.arg("-R").arg(source()?.join(".")).arg(unfinished);
    if !cp.status().map_err(failed)?.success() {
        return Err(format!("copy {RELEASE} to {}", unfinished.display()));
    }
    for (file, old, new) in CHANGES {
        let path = unfinished.join(file);
        let text = fs::read_to_string(&path).map_err(failed)?;
        if text.matches(old).count() != 1 {
            return Err(format!("{RELEASE}/{file} does not say `{old}` once"));
        }
        fs::write(path, text.replace(old, new)).map_err(failed)?;
    }
    fs::rename(unfinished, &copy).map_err(failed)?;
    Ok(copy)
}

/// Where cargo has unpacked the release, having held it against Cargo.lock.
fn source() -> Result<PathBuf, String> {
    let packages = Command::new("cargo")
        .args(["metadata", "--locked", "--format-version=1"])
        .stderr(Stdio::inherit())
        .output()
        .map_err(|error| format!("run cargo: {error}"))?;
    String::from_utf8_lossy(&packages.stdout)
        .split('"')
        .filter_map(|text| text.strip_suffix("/Cargo.toml"))
        .map(PathBuf::from)
        .find(|directory| directory.ends_with(RELEASE))
        .ok_or(format!("cargo has no {RELEASE}: see {}", file!()))
}
