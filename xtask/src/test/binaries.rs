//! Builds test binaries and finds them in cargo's output.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::build::{self, Cost};
use crate::tidy::{self, Member};
use crate::{cargo, forge_tests, harnesses, isolation};

/// A compiled test harness, or one crate's part of a [shared](forge_tests) one.
#[derive(Default)]
pub(crate) struct TestBinary {
    /// The crate, followed by `/TARGET` for integration tests.
    pub(crate) name: String,
    /// The directory of the crate.
    pub(crate) directory: PathBuf,
    pub(crate) program: PathBuf,
    /// The programs of the crate, which its tests may start.
    pub(super) crate_programs: Vec<PathBuf>,
    /// Whether its tests may start the `devflow` binary.
    pub(super) starts_server: bool,
    /// The start of its tests' names in a shared harness, or else nothing.
    pub(super) prefix: String,
    /// The modules of a shared harness that belong to other crates.
    pub(super) other_modules: Vec<String>,
}

impl TestBinary {
    /// Returns a command that runs it where cargo would.
    pub(crate) fn command(&self) -> Command {
        let mut command = isolation::command(&self.program);
        command.current_dir(&self.directory);
        command.args(self.other_modules.iter().map(|it| format!("--skip={it}::")));
        command
    }
}

/// Builds all tests, and with them the programs that they start.
pub(crate) fn build_workspace() -> Result<Vec<TestBinary>, String> {
    let binaries = build(&Cost::TESTS, &["--workspace", "--tests"], &tidy::members()?)?;
    let current = binaries.iter().map(|it| it.program.as_path()).collect();
    build::remove_other_programs(&current)?;
    Ok(binaries)
}

/// Builds the tests of one crate against the same compiled dependencies as [`build_workspace`].
pub(crate) fn build_package(package: &str) -> Result<Vec<TestBinary>, String> {
    let members = tidy::members()?;
    let Some(member) = members.iter().find(|it| it.name == package) else {
        let names: Vec<&str> = members.iter().map(|it| it.name.as_str()).collect();
        let names = names.join(", ");
        return Err(format!("there is no crate {package}; there are {names}"));
    };
    // Each target is named, because `--tests` would also select those of devflow and so build the whole product.
    let mut arguments = vec![format!("--package={package}")];
    let targets = harnesses::targets(member).into_iter();
    arguments.extend(targets.filter(|it| it.has_harness).map(|it| it.flag));
    let entries = fs::read_dir(member.path.join("tests"));
    for path in entries.into_iter().flatten().flatten().map(|e| e.path()) {
        if path.join("main.rs").exists() || path.extension().is_some_and(|end| end == "rs") {
            let name = path.file_stem().unwrap_or_default().to_string_lossy();
            arguments.push(format!("--test={name}"));
        }
    }
    if forge_tests::is_host(member) || forge_tests::host(member).is_some() {
        let directory = member.path.iter().nth_back(1).unwrap_or_default().display();
        arguments.push(format!("--package={directory}-forge-tests"));
        arguments.push(format!("--test={directory}"));
    }
    if arguments.len() == 1 {
        return Ok(Vec::new());
    }
    if starts_server(member) {
        build::quick(&[])?;
    }
    let mut arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    arguments.extend(cargo::ALL_FEATURES);
    let mut binaries = build(&Cost::CRATE_TESTS, &arguments, &members)?;
    if !forge_tests::is_host(member) {
        binaries.retain(|it| it.name.split('/').next() == Some(package));
    }
    Ok(binaries)
}

/// Replaces the binaries of the simulation and the model by optimised ones, for their long tests.
pub(super) fn optimise(binaries: &mut [TestBinary]) -> Result<(), String> {
    let members = tidy::members()?;
    for binary in binaries {
        let Some((package, target)) = binary.name.split_once('/') else {
            continue;
        };
        if cargo::SIMULATION.contains(&format!("--package={package}").as_str()) {
            let selection = [&["--test", target][..], &cargo::SIMULATION].concat();
            let mut built = build(&Cost::SIMULATION, &selection, &members)?.into_iter();
            let optimised = built.find(|other| other.name == binary.name);
            *binary = optimised.ok_or(format!("{} was not built", binary.name))?;
        }
    }
    Ok(())
}

/// Returns whether a crate's tests may start the `devflow` binary, as those that use the harness in `jepsen` do.
fn starts_server(member: &Member) -> bool {
    let manifest = fs::read_to_string(member.path.join("Cargo.toml")).unwrap_or_default();
    ["jepsen", "xtask"].contains(&member.name.as_str()) || manifest.contains("\njepsen.workspace")
}

/// Builds the selected targets and returns the test binaries of `members`.
fn build(cost: &Cost, selection: &[&str], members: &[Member]) -> Result<Vec<TestBinary>, String> {
    let mut cargo = build::command("test")?;
    cargo.args(["--no-run", "--message-format=json-render-diagnostics"]);
    let messages = cost.run(cargo.args(selection))?;
    let mut executables: Vec<_> = messages.lines().filter_map(Executable::parse).collect();
    executables.sort_by_key(|executable| executable.path);
    let (checkout, sources) = (build::checkout()?, build::source_directory()?);
    let mut binaries = Vec::new();
    let built_from = |directory: &Path| {
        let manifest = sources.join(directory).join("Cargo.toml");
        executables.iter().filter(move |it| it.manifest == manifest)
    };
    for member in members.iter().filter(|it| !forge_tests::is_host(it)) {
        let (tests, programs): (Vec<_>, Vec<_>) =
            built_from(&member.path).partition(|it| it.is_test);
        let binary = |test: &Executable<'_>| TestBinary {
            name: test.display_name(member),
            directory: checkout.join(&member.path),
            program: test.path.to_owned(),
            crate_programs: programs.iter().map(|it| it.path.to_owned()).collect(),
            starts_server: starts_server(member),
            ..TestBinary::default()
        };
        binaries.extend(tests.into_iter().map(binary));
        if let Some(host) = forge_tests::host(member) {
            binaries.extend(built_from(&host).map(|test| TestBinary {
                name: format!("{}/it", member.name),
                prefix: format!("{}::", forge_tests::module(member)),
                other_modules: forge_tests::other_modules(member, members),
                ..binary(test)
            }));
        }
    }
    Ok(binaries)
}

/// A program or test harness that one of cargo's JSON messages announces.
struct Executable<'a> {
    manifest: &'a Path,
    path: &'a Path,
    target: &'a str,
    kind: &'a str,
    is_test: bool,
}

impl<'a> Executable<'a> {
    fn parse(message: &'a str) -> Option<Self> {
        let between = |start: &str, end: char| message.split_once(start)?.1.split(end).next();
        let string = |key: &str| between(&format!("\"{key}\":\""), '"');
        Some(Self {
            manifest: Path::new(string("manifest_path")?),
            path: Path::new(string("executable")?),
            target: string("name")?,
            kind: between("\"kind\":[\"", '"')?,
            is_test: between("\"profile\":{", '}')?.contains("\"test\":true"),
        })
    }

    fn display_name(&self, member: &Member) -> String {
        let is_beside_library = self.kind == "bin" && member.path.join("src/lib.rs").exists();
        match self.kind == "test" || is_beside_library {
            true => format!("{}/{}", member.name, self.target),
            false => member.name.clone(),
        }
    }
}
