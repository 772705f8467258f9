//! The files of an installation, laid out below a prefix such as `/usr` or `/usr/local`.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;

use super::{Binary, describe, execute, notices};

/// The manual's directory below the prefix.
pub(super) const DOC: &str = "share/doc/devflow";

const COMPLETIONS: [(&str, &str); 3] = [
    ("bash", "share/bash-completion/completions/devflow"),
    ("fish", "share/fish/vendor_completions.d/devflow.fish"),
    ("zsh", "share/zsh/site-functions/_devflow"),
];

/// Writes the binary, its completions and man pages, the manual, and the sample unit and configuration.
pub(super) fn install(source: &Path, binary: &Binary, prefix: &Path) -> Result<(), String> {
    let (binary, libraries) = (&binary.path, &binary.notices);
    copy(binary, &prefix.join("bin/devflow"), 0o755)?;
    for (shell, path) in COMPLETIONS {
        let script = execute(Command::new(binary).args(["completions", shell]))?;
        write(&prefix.join(path), script.as_bytes(), 0o644)?;
    }
    let man = prefix.join("share/man/man1");
    fs::create_dir_all(&man).map_err(|error| describe(&man, &error))?;
    execute(Command::new(binary).arg("manpages").arg(&man))?;
    execute(Command::new("gzip").arg("-9nr").arg(&man))?;

    let doc = prefix.join(DOC);
    copy(
        &source.join("deploy/apparmor/devflow"),
        &prefix.join("share/devflow/apparmor/devflow"),
        0o644,
    )?;
    for name in ["devflow.service", "devflow.toml"] {
        let sample = doc.join("examples").join(name);
        copy(&source.join("deploy").join(name), &sample, 0o644)?;
    }
    let pages = [
        "README.md",
        "ARCHITECTURE.md",
        "BENCHMARKS.md",
        "CHANGELOG.md",
        "CONTRIBUTING.md",
        "LICENSE",
        "SECURITY.md",
        "docs",
    ];
    execute(
        Command::new("cp")
            .arg("-R")
            .args(pages.map(|name| source.join(name)))
            .arg(&doc),
    )?;
    let notices = notices::collect(source, binary)? + libraries;
    write(&doc.join("THIRD-PARTY-LICENSES"), notices.as_bytes(), 0o644)?;
    reset_modes(prefix)
}

/// Makes everything readable by all and writable by its owner only, whatever the umask was.
pub(super) fn reset_modes(directory: &Path) -> Result<(), String> {
    execute(
        Command::new("chmod")
            .args(["-R", "u=rwX,go=rX"])
            .arg(directory),
    )
    .map(drop)
}

pub(super) fn copy(from: &Path, to: &Path, mode: u32) -> Result<(), String> {
    let bytes = fs::read(from).map_err(|error| describe(from, &error))?;
    write(to, &bytes, mode)
}

/// Writes a file, creating its directories.
pub(super) fn write(path: &Path, bytes: &[u8], mode: u32) -> Result<(), String> {
    fs::create_dir_all(path.parent().unwrap_or(Path::new(".")))
        .and_then(|()| fs::write(path, bytes))
        .and_then(|()| fs::set_permissions(path, fs::Permissions::from_mode(mode)))
        .map_err(|error| describe(path, &error))
}
