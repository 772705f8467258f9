//! `./dev package`: a release build as a Debian package and a tarball.

mod binary;
mod debian;
mod files;
mod notices;
#[cfg(test)]
mod tests;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use self::binary::{Binary, Options};
use crate::setup;

const USAGE: &str = "usage: ./dev package [--out DIR] [--binary PATH] [--lto] [--bundled-rocksdb]";

/// Builds the binary, unless `--binary` names one, and writes the packages and their checksums to `--out`.
pub(crate) fn run(arguments: &[String]) -> Result<(), String> {
    let (mut out, mut binary) = (PathBuf::from("dist"), None);
    let (mut options, mut arguments) = (Options::default(), arguments.iter());
    while let Some(flag) = arguments.next() {
        match flag.as_str() {
            "--out" => out = arguments.next().ok_or(USAGE)?.into(),
            "--binary" => binary = Some(Binary::at(arguments.next().ok_or(USAGE)?.into())),
            "--lto" => options.lto = true,
            "--bundled-rocksdb" => options.bundled_rocksdb = true,
            _ => return Err(USAGE.to_owned()),
        }
    }
    setup::for_building()?;
    let binary = binary.map_or_else(|| Binary::build(options), Ok)?;
    for package in assemble(Path::new("."), &binary, &out)? {
        println!("dev: wrote {}", package.display());
    }
    Ok(())
}

/// Packs `binary` with the files of the checkout at `source`, and returns the paths of the packages.
fn assemble(source: &Path, binary: &Binary, out: &Path) -> Result<Vec<PathBuf>, String> {
    let version = execute(Command::new(&binary.path).arg("--version"))?;
    let version = version.trim().strip_prefix("devflow ");
    let version = version.ok_or(format!("{} is not devflow", binary.path.display()))?;
    let name = format!("devflow-{version}-linux-{}", std::env::consts::ARCH);

    let staging = out.join("staging");
    if staging.exists() {
        fs::remove_dir_all(&staging).map_err(|error| describe(&staging, &error))?;
    }
    let prefix = staging.join(&name);
    files::install(source, binary, &prefix)?;

    let mut packages = vec![format!("{name}.tar.gz")];
    execute(
        Command::new("tar")
            .args([
                "--create",
                "--gzip",
                "--sort=name",
                "--owner=0",
                "--group=0",
            ])
            .arg("--file")
            .arg(out.join(&packages[0]))
            .arg("--directory")
            .arg(&staging)
            .arg(&name),
    )?;
    if debian::is_available() {
        packages.push(debian::build(source, &prefix, version, out)?);
    } else {
        eprintln!("dev: dpkg-deb is not installed, so no .deb is built");
    }
    fs::remove_dir_all(&staging).map_err(|error| describe(&staging, &error))?;

    let sums = execute(Command::new("sha256sum").args(&packages).current_dir(out))?;
    files::write(&out.join("SHA256SUMS"), sums.as_bytes(), 0o644)?;
    Ok(packages.iter().map(|name| out.join(name)).collect())
}

/// Runs a command, which must succeed, and returns its standard output.
fn execute(command: &mut Command) -> Result<String, String> {
    let program = command.get_program().to_string_lossy().into_owned();
    let output = command.stderr(std::process::Stdio::inherit()).output();
    match output.map_err(|error| format!("run {program}: {error}"))? {
        output if output.status.success() => Ok(String::from_utf8_lossy(&output.stdout).into()),
        output => Err(format!("{command:?} ended with {}", output.status)),
    }
}

fn describe(path: &Path, error: &std::io::Error) -> String {
    format!("{}: {error}", path.display())
}
