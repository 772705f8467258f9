//! `./dev fuzz`: libFuzzer on what parses strangers' bytes.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::cargo::target_directory;

/// Where the targets are.
const DIRECTORY: &str = "git/fuzz";

/// Has the compiler count which edges an input reaches, and show libFuzzer what is compared with what
/// (clang's SanitizerCoverage). The code under test has nothing unsafe, so that no sanitizer is needed, and
/// the stable compiler will do. In one unit, or nothing is inlined across units.
const FLAGS: &str = "--cfg fuzzing -Cdebug-assertions -Ccodegen-units=1 -Cpasses=sancov-module \
    -Cllvm-args=-sanitizer-coverage-level=4 -Cllvm-args=-sanitizer-coverage-inline-8bit-counters \
    -Cllvm-args=-sanitizer-coverage-pc-table -Cllvm-args=-sanitizer-coverage-trace-compares";

/// Files in memory, where the machine has them.
const MEMORY: &str = "/dev/shm";

/// `./dev fuzz [TARGET…] [--for 60s]`: each target for that long, one after another. What breaks one is
/// kept in `git/fuzz/artifacts`.
pub(crate) fn fuzz(arguments: &[String]) -> Result<(), String> {
    let mut names = arguments.to_vec();
    let mut seconds = 60;
    if let Some(at) = names.iter().position(|name| name == "--for") {
        let time = names
            .get(at + 1)
            .and_then(|time| time.trim_end_matches('s').parse().ok());
        seconds = time.ok_or("--for takes a time such as 60s")?;
        names.drain(at..=at + 1);
    }
    let known = targets()?;
    if let Some(unknown) = names.iter().find(|name| !known.contains(name)) {
        return Err(format!(
            "there is no target {unknown}, but {}",
            known.join(", ")
        ));
    }
    let names = if names.is_empty() { known } else { names };
    let programs = build(&names)?;
    let run = |name: &String| run(name, &programs.join(name), seconds);
    names.iter().try_for_each(run)
}

/// The programs that the manifest lists.
fn targets() -> Result<Vec<String>, String> {
    let path = format!("{DIRECTORY}/Cargo.toml");
    let manifest = fs::read_to_string(&path).map_err(|error| format!("read {path}: {error}"))?;
    let programs = manifest.split("[[bin]]").skip(1);
    let name = |program: &str| Some(program.split('"').nth(1)?.to_owned());
    Ok(programs.filter_map(name).collect())
}

/// Builds targets; returns where they are.
fn build(names: &[String]) -> Result<PathBuf, String> {
    // With the versions of dependencies that are released.
    fs::copy("Cargo.lock", format!("{DIRECTORY}/Cargo.lock"))
        .map_err(|error| format!("copy Cargo.lock: {error}"))?;
    let machine = Command::new("rustc")
        .args(["--print", "host-tuple"])
        .output()
        .map_err(|error| format!("run rustc: {error}"))?;
    let machine = String::from_utf8_lossy(&machine.stdout).trim().to_owned();
    let place = target_directory()?.join("fuzz");
    println!("dev: building {}", names.join(", "));
    let mut cargo = Command::new("cargo");
    // By name, so that the flags are not for build scripts.
    cargo.args(["build", "--release", "--target", &machine]);
    cargo
        .arg("--manifest-path")
        .arg(format!("{DIRECTORY}/Cargo.toml"));
    cargo
        .arg("--target-dir")
        .arg(&place)
        .env("RUSTFLAGS", FLAGS);
    cargo.args(names.iter().flat_map(|name| ["--bin", name]));
    match cargo.status() {
        Ok(status) if status.success() => Ok(place.join(machine).join("release")),
        Ok(status) => Err(format!("cargo build ended with {status}")),
        Err(error) => Err(format!("run cargo: {error}")),
    }
}

/// Feeds one target, with what was found before and what is given.
fn run(name: &str, program: &Path, seconds: u32) -> Result<(), String> {
    println!("dev: {name} for {seconds} s");
    let found = target_directory()?.join("fuzz/corpus").join(name);
    let broken = format!("{DIRECTORY}/artifacts/{name}/");
    for place in [&found, Path::new(&broken)] {
        fs::create_dir_all(place).map_err(|error| format!("make {}: {error}", place.display()))?;
    }
    let given = format!("{DIRECTORY}/corpus/{name}");
    let mut command = Command::new(program);
    // Some targets write files for every input: a hundred times as many on no disk.
    if fs::exists(MEMORY).unwrap_or(false) {
        command.env("TMPDIR", MEMORY);
    }
    let status = command
        .arg(&found)
        .args(fs::exists(&given).unwrap_or(false).then_some(&given))
        .arg(format!("-artifact_prefix={broken}"))
        .arg(format!("-max_total_time={seconds}"))
        .args(["-timeout=20", "-rss_limit_mb=1024", "-print_final_stats=1"])
        .status()
        .map_err(|error| format!("run {}: {error}", program.display()))?;
    match status.success() {
        true => Ok(()),
        false => Err(format!(
            "{name} broke: its input is in {broken}; give it to {} to see it again",
            program.display()
        )),
    }
}
