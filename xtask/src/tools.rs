//! Installs clients and peers into the cache directory. `./dev test` needs none of them.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::setup;

/// The Debian package that [`python`] needs.
pub(crate) const VENV: (&str, &str) = ("python3-venv", "/usr/share/doc/python3-venv");

const CLIENTS: &[&str] = &["crane=0.21.6", "oras=1.2.3", "cosign=3.0.4"];
const SCHEMATHESIS: &str = "schemathesis==4.32.5";
const HUGGINGFACE_HUB: &str = "huggingface_hub==2.8.0";
const KEYCLOAK: &str = "26.7.3";
const VERDACCIO: &str = "verdaccio@6.8.0";
const ZOEKT: &str = "github.com/sourcegraph/zoekt";
const ZOEKT_VERSION: &str = "v0.0.0-20260114143800-c747a3bccc2a";
const CONFORMANCE: &str =
    "github.com/opencontainers/distribution-spec/conformance@v0.0.0-20260831232431-97274622c111";

/// Installs the programs of `./dev clients oci` and returns the arguments that locate them. A failure is only printed:
/// the checks that need the program are then reported as skipped.
pub(crate) fn oci_clients() -> Result<Vec<String>, String> {
    let (clients, suite) = (
        directory("oci-clients")?,
        directory("oci-conformance")?.join("bin"),
    );
    report(setup::packages(&[("busybox-static", "/bin/busybox")]));
    report(conda(&clients, CLIENTS));
    if !suite.join("conformance").exists() {
        report(install(
            Command::new("go")
                .args(["install", CONFORMANCE])
                .env("GOBIN", &suite),
        ));
    }
    let directories = [clients.join("bin"), suite];
    Ok(directories
        .map(|path| format!("--tools={}", path.display()))
        .into())
}

/// Installs the peers of `./dev bench registry` and returns the arguments that locate them.
pub(crate) fn registry_peers() -> Result<Vec<String>, String> {
    require_docker_registry()?;
    gitea()
}

/// Fails without docker-registry, which is not installed unasked because its package starts a service.
pub(crate) fn require_docker_registry() -> Result<(), String> {
    if !Path::new("/usr/bin/docker-registry").exists() {
        return Err("install Debian's docker-registry first; its service need not run".to_owned());
    }
    Ok(())
}

/// Installs Verdaccio and returns its program. A failure is only printed.
pub(crate) fn verdaccio() -> Result<PathBuf, String> {
    let prefix = directory("verdaccio")?;
    let program = prefix.join("node_modules/.bin/verdaccio");
    if !program.exists() {
        let options = "install --silent --no-audit --ignore-scripts --prefix".split(' ');
        report(install(
            Command::new("npm").args(options).arg(prefix).arg(VERDACCIO),
        ));
    }
    Ok(program)
}

/// Installs the peers of `./dev bench packages` and returns the arguments that locate them.
pub(crate) fn package_peers() -> Result<Vec<String>, String> {
    let program = verdaccio()?;
    let verdaccio = format!("--verdaccio={}", program.display());
    let mut arguments = gitea()?;
    arguments.extend(program.exists().then_some(verdaccio));
    Ok(arguments)
}

/// Installs the peers and the client of `./dev bench space` and returns the arguments that locate them.
pub(crate) fn space_peers() -> Result<Vec<String>, String> {
    setup::packages(&[("restic", "/usr/bin/restic"), VENV])?;
    let venv = directory("hf")?;
    python(&venv, &[HUGGINGFACE_HUB])?;
    let mut arguments = gitea()?;
    arguments.push(format!("--hf={}", venv.join("bin/hf").display()));
    Ok(arguments)
}

/// Installs the peers of `./dev bench search` and returns the arguments that locate them.
pub(crate) fn search_peers() -> Result<Vec<String>, String> {
    setup::packages(&[("ripgrep", "/usr/bin/rg"), ("python3", "/usr/bin/python3")])?;
    let zoekt = directory("zoekt")?;
    let programs = ["zoekt-git-index", "zoekt-webserver"];
    let has_zoekt = || programs.iter().all(|name| zoekt.join(name).exists());
    if !has_zoekt() {
        let packages = programs.map(|name| format!("{ZOEKT}/cmd/{name}@{ZOEKT_VERSION}"));
        let mut go = Command::new("go");
        go.arg("install").args(packages).env("GOBIN", &zoekt);
        report(install(&mut go));
    }
    let mut arguments = gitea()?;
    arguments.extend(has_zoekt().then(|| format!("--zoekt={}", zoekt.display())));
    Ok(arguments)
}

/// Installs Gitea and returns the argument that locates it, if that succeeds.
pub(crate) fn gitea() -> Result<Vec<String>, String> {
    let prefix = directory("gitea")?;
    report(conda(&prefix, &["gitea=1.25.5"]));
    let gitea = Some(prefix.join("bin/gitea")).filter(|path| path.exists());
    Ok(Vec::from_iter(
        gitea.map(|path| format!("--gitea={}", path.display())),
    ))
}

/// Installs Keycloak from Maven Central, and returns its directory.
pub(crate) fn keycloak() -> Result<PathBuf, String> {
    let prefix = directory("keycloak")?;
    if !prefix.join("bin/kc.sh").exists() {
        let mut download = Command::new("mvn");
        download.args(["--quiet", "--batch-mode", "dependency:copy"]);
        download.arg(format!(
            "-Dartifact=org.keycloak:keycloak-quarkus-dist:{KEYCLOAK}:tar.gz"
        ));
        download.arg(format!("-DoutputDirectory={}", prefix.display()));
        let mut unpack = Command::new("tar");
        unpack.args(["--extract", "--strip-components=1", "--file"]);
        unpack.arg(format!("keycloak-quarkus-dist-{KEYCLOAK}.tar.gz"));
        report(install(&mut download).and_then(|()| install(unpack.current_dir(&prefix))));
    }
    Ok(prefix)
}

/// Installs schemathesis and returns its program. A failure is only printed.
pub(crate) fn schemathesis() -> Result<PathBuf, String> {
    report(setup::packages(&[VENV]));
    let venv = directory("schemathesis")?;
    let program = venv.join("bin/schemathesis");
    if !program.exists() {
        report(python(&venv, &[SCHEMATHESIS]));
    }
    Ok(program)
}

/// Installs Python packages into a virtual environment, which it creates if needed.
pub(crate) fn python(venv: &Path, packages: &[&str]) -> Result<(), String> {
    let pip = venv.join("bin/pip");
    if !pip.exists() {
        install(Command::new("python3").args(["-m", "venv"]).arg(venv))?;
    }
    install(
        Command::new(pip)
            .args(["install", "--quiet"])
            .args(packages),
    )
}

/// Returns the directory for a set of tools.
pub(crate) fn directory(name: &str) -> Result<PathBuf, String> {
    let home = || std::env::var_os("HOME").map(|home| Path::new(&home).join(".cache"));
    let cache = std::env::var_os("XDG_CACHE_HOME")
        .map(PathBuf::from)
        .or_else(home);
    Ok(cache
        .ok_or("HOME is not set")?
        .join("devflow/tools")
        .join(name))
}

/// Installs conda-forge packages, given as `NAME=VERSION`, unless `prefix` has those versions.
pub(crate) fn conda(prefix: &Path, packages: &[&str]) -> Result<(), String> {
    let records = std::fs::read_dir(prefix.join("conda-meta"))
        .into_iter()
        .flatten()
        .flatten();
    let records: Vec<String> = records
        .map(|entry| entry.file_name().to_string_lossy().into_owned())
        .collect();
    let is_installed = |package: &&str| {
        let start = format!("{}-", package.replace('=', "-"));
        records.iter().any(|record| record.starts_with(&start))
    };
    if packages.iter().all(is_installed) {
        return Ok(());
    }
    let options = "create --yes --quiet --override-channels --channel conda-forge --prefix";
    install(
        Command::new("micromamba")
            .args(options.split(' '))
            .arg(prefix)
            .args(packages),
    )
}

/// Runs an installer.
pub(crate) fn install(command: &mut Command) -> Result<(), String> {
    println!("dev: {command:?}");
    let program = command.get_program().to_string_lossy().into_owned();
    match command.status() {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(format!("{program} ended with {status}")),
        Err(error) => Err(format!("run {program}: {error}")),
    }
}

/// Prints a failure to install a tool.
pub(crate) fn report(installed: Result<(), String>) {
    if let Err(error) = installed {
        eprintln!("dev: a tool could not be installed, so its checks are skipped: {error}");
    }
}
