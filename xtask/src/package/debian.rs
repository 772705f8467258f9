//! The Debian package: the installation under `/usr`, with a systemd service and its configuration.

use std::fs;
use std::path::Path;
use std::process::Command;

use super::files::{self, DOC};
use super::{describe, execute};

const CONFIGURATION: &str = "etc/devflow/devflow.toml";

pub(super) fn is_available() -> bool {
    Command::new("dpkg-deb").arg("--version").output().is_ok()
}

/// Moves the installation at `prefix` into a package in `out`, and returns the package's file name.
pub(super) fn build(
    source: &Path,
    prefix: &Path,
    version: &str,
    out: &Path,
) -> Result<String, String> {
    let root = prefix.with_file_name("root");
    let usr = root.join("usr");
    fs::create_dir_all(&root)
        .and_then(|()| fs::rename(prefix, &usr))
        // Debian's zsh looks here.
        .and_then(|()| {
            fs::rename(
                usr.join("share/zsh/site-functions"),
                usr.join("share/zsh/vendor-completions"),
            )
        })
        .map_err(|error| describe(&root, &error))?;
    let deploy = source.join("deploy");
    let unit = usr.join("lib/systemd/system/devflow.service");
    files::copy(&deploy.join("devflow.service"), &unit, 0o644)?;
    files::copy(
        &deploy.join("devflow.toml"),
        &root.join(CONFIGURATION),
        0o644,
    )?;
    files::copy(
        &source.join("LICENSE"),
        &usr.join(DOC).join("copyright"),
        0o644,
    )?;

    let architecture = execute(Command::new("dpkg").arg("--print-architecture"))?;
    let architecture = architecture.trim();
    let size = execute(
        Command::new("du")
            .args(["-sk", "--apparent-size"])
            .arg(&root),
    )?;
    let size = size.split_whitespace().next().unwrap_or("0");
    let libraries = library_dependencies(&usr.join("bin/devflow"))?;
    let maintainer = std::env::var("DEBEMAIL").unwrap_or_else(|_| "root@localhost".to_owned());
    let control = format!(
        "Package: devflow\n\
         Version: {version}\n\
         Architecture: {architecture}\n\
         Maintainer: DevFlow Code <{maintainer}>\n\
         Installed-Size: {size}\n\
         Depends: {libraries}, bubblewrap, init-system-helpers, passwd\n\
         Recommends: ca-certificates, git, tzdata\n\
         Section: vcs\n\
         Priority: optional\n\
         Description: self-hosted forge with its own replicated storage\n \
         Serves git over HTTP and SSH, Git LFS, a REST API and a package registry,\n \
         as one process or as a cluster.\n"
    );
    let metadata = root.join("DEBIAN");
    files::write(&metadata.join("control"), control.as_bytes(), 0o644)?;
    let conffiles = format!("/{CONFIGURATION}\n");
    files::write(&metadata.join("conffiles"), conffiles.as_bytes(), 0o644)?;
    for script in ["postinst", "prerm", "postrm"] {
        files::copy(
            &deploy.join("debian").join(script),
            &metadata.join(script),
            0o755,
        )?;
    }
    files::reset_modes(&root)?;

    let name = format!("devflow_{version}_{architecture}.deb");
    execute(
        Command::new("dpkg-deb")
            // Every dpkg reads gzip; Ubuntu's default, zstd, fails on Debian 11.
            .args(["--root-owner-group", "-Zgzip", "-z6", "--build"])
            .arg(&root)
            .arg(out.join(&name)),
    )?;
    Ok(name)
}

/// Returns the packages, with their lowest versions, that provide the shared libraries of `binary`.
fn library_dependencies(binary: &Path) -> Result<String, String> {
    let binary = fs::canonicalize(binary).map_err(|error| describe(binary, &error))?;
    // dpkg-shlibdeps runs only beside a `debian/control` file, which may be empty.
    let scratch = std::env::temp_dir().join(format!("devflow-shlibdeps-{}", std::process::id()));
    files::write(&scratch.join("debian/control"), b"", 0o644)?;
    let output = execute(
        Command::new("dpkg-shlibdeps")
            .args(["-O", "--warnings=0"])
            .arg(binary)
            .current_dir(&scratch),
    );
    fs::remove_dir_all(&scratch).map_err(|error| describe(&scratch, &error))?;
    let output = output?;
    let list = output.trim().strip_prefix("shlibs:Depends=");
    Ok(list
        .ok_or(format!("dpkg-shlibdeps printed {output:?}"))?
        .to_owned())
}
