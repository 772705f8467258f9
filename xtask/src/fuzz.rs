//! `./dev fuzz`: libFuzzer on the parsers of untrusted input, and mutated requests to a server.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::cargo::target_directory;
use crate::setup;
use crate::test::binaries::{TestBinary, build_package};

/// The crates of libFuzzer targets.
const DIRECTORIES: [&str; 7] = [
    "git/fuzz",
    "platform/fuzz",
    "ci/fuzz",
    "forge/fuzz",
    "insights/fuzz",
    "security/fuzz",
    "review/fuzz",
];

/// The target that runs the tests in `e2e/kits/registry/src/fuzz`, the crates that have them, and their filter.
const PACKAGES: &str = "packages";
const PACKAGE_CRATES: [&str; 4] = ["infrastructure", "languages", "models", "systems"];
const PACKAGE_TESTS: &str = "::mutated_up";

/// The target that mutates the samples in `devflow/tests/lifecycle/fuzz.toml`.
const REQUESTS: &str = "requests";

/// Enables SanitizerCoverage, which reports edges and comparisons to libFuzzer. Our code has nothing unsafe, so
/// it needs no sanitizer, and the stable compiler is enough. One codegen unit allows inlining.
const FLAGS: &str = "--cfg fuzzing -Cdebug-assertions -Ccodegen-units=1 -Cpasses=sancov-module \
    -Cllvm-args=-sanitizer-coverage-level=4 -Cllvm-args=-sanitizer-coverage-inline-8bit-counters \
    -Cllvm-args=-sanitizer-coverage-pc-table -Cllvm-args=-sanitizer-coverage-trace-compares";

/// A file system in memory, on machines that have it.
const MEMORY: &str = "/dev/shm";

/// `./dev fuzz [TARGET…] [--for 60s]`: runs each target for that long, one after another.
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
    let crates = DIRECTORIES.iter().map(|it| Ok((*it, targets(it)?)));
    let crates: Vec<_> = crates.collect::<Result<_, String>>()?;
    let known = crates
        .iter()
        .flat_map(|(_, targets)| targets)
        .map(String::as_str);
    let known = Vec::from_iter(known.chain([REQUESTS, PACKAGES]));
    if let Some(unknown) = names.iter().find(|name| !known.contains(&name.as_str())) {
        return Err(format!(
            "there is no target {unknown}; use {}",
            known.join(", ")
        ));
    }
    let is_selected = |target: &str| names.is_empty() || names.iter().any(|name| name == target);
    for (directory, mut targets) in crates {
        targets.retain(|target| is_selected(target));
        if !targets.is_empty() {
            let programs = build(directory, &targets)?;
            for name in &targets {
                run(directory, name, &programs.join(name), seconds)?;
            }
        }
    }
    if is_selected(REQUESTS) {
        requests(seconds)?;
    }
    match is_selected(PACKAGES) {
        true => packages(seconds),
        false => Ok(()),
    }
}

/// Fuzzes each parser that needs a whole server for `seconds`.
fn requests(seconds: u32) -> Result<(), String> {
    setup::for_testing()?;
    let binary = build_package("devflow")?
        .into_iter()
        .find(|it| it.name == "devflow");
    let mut test = binary.ok_or("devflow has no unit tests")?.command();
    test.args(["lifecycle_tests::fuzz::", "--nocapture"]);
    crate::tools::install(test.env("FUZZ_SECONDS", seconds.to_string()))
}

/// Records the requests of the package types' tests, then shares `seconds` among the tests that mutate them.
fn packages(seconds: u32) -> Result<(), String> {
    setup::for_testing()?;
    let (corpus, mut binaries) = (target_directory()?.join("fuzz/corpus/packages"), Vec::new());
    for name in PACKAGE_CRATES {
        binaries.extend(build_package(&format!("registry-{name}"))?);
    }
    binaries.retain(|binary| binary.name.ends_with("/it"));
    let command = |binary: &TestBinary, arguments: &[&str]| {
        let mut command = binary.command();
        command.args(arguments).env("FUZZ_CORPUS", &corpus);
        command
    };
    let mut count = 0;
    for binary in &binaries {
        let list = command(binary, &[PACKAGE_TESTS, "--list"]).output();
        let list = list.map_err(|error| format!("run {}: {error}", binary.name))?;
        count += String::from_utf8_lossy(&list.stdout)
            .matches(": test")
            .count();
        let recorded = corpus.join(binary.name.replace("/it", ".recorded"));
        if !recorded.exists() {
            let arguments = ["--quiet", "--skip", PACKAGE_TESTS, "--skip", "::client::"];
            crate::tools::install(&mut command(binary, &arguments))?;
            fs::write(&recorded, "")
                .map_err(|error| format!("write {}: {error}", recorded.display()))?;
        }
    }
    let share = (f64::from(seconds) / count as f64).to_string();
    let results = binaries.iter().map(|binary| {
        let mut tests = command(binary, &[PACKAGE_TESTS, "--nocapture", "--test-threads=1"]);
        tests.arg("--include-ignored");
        crate::tools::install(tests.env("FUZZ_SECONDS", &share))
    });
    Vec::from_iter(results).into_iter().collect()
}

/// Returns the programs in a crate's manifest.
fn targets(directory: &str) -> Result<Vec<String>, String> {
    let path = format!("{directory}/Cargo.toml");
    let manifest = fs::read_to_string(&path).map_err(|error| format!("read {path}: {error}"))?;
    let programs = manifest.split("[[bin]]").skip(1);
    let name = |program: &str| Some(program.split('"').nth(1)?.to_owned());
    Ok(programs.filter_map(name).collect())
}

/// Builds targets and returns their directory.
fn build(directory: &str, names: &[String]) -> Result<PathBuf, String> {
    // With the versions of dependencies that are released.
    fs::copy("Cargo.lock", format!("{directory}/Cargo.lock"))
        .map_err(|error| format!("copy Cargo.lock: {error}"))?;
    let machine = Command::new("rustc")
        .args(["--print", "host-tuple"])
        .output()
        .map_err(|error| format!("run rustc: {error}"))?;
    let machine = String::from_utf8_lossy(&machine.stdout).trim().to_owned();
    // These crates are compiled from the checkout, so their artifacts stay in it.
    let place = PathBuf::from("target/fuzz");
    println!("dev: building {}", names.join(", "));
    let mut cargo = Command::new("cargo");
    // By name, so that the flags are not for build scripts.
    cargo.args(["build", "--release", "--target", &machine]);
    cargo
        .arg("--manifest-path")
        .arg(format!("{directory}/Cargo.toml"));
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

/// Runs one target on its corpus and on the inputs that earlier runs found.
fn run(directory: &str, name: &str, program: &Path, seconds: u32) -> Result<(), String> {
    println!("dev: {name} for {seconds} s");
    let found = target_directory()?.join("fuzz/corpus").join(name);
    let broken = format!("{directory}/artifacts/{name}/");
    for place in [&found, Path::new(&broken)] {
        fs::create_dir_all(place).map_err(|error| format!("make {}: {error}", place.display()))?;
    }
    let given = format!("{directory}/corpus/{name}");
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
            "{name} failed: its input is in {broken}; pass it to {} to reproduce the failure",
            program.display()
        )),
    }
}
