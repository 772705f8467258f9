//! Builds test binaries and finds them in cargo's output.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::cargo;
use crate::tidy::{self, Member};

/// A compiled test harness.
pub(crate) struct TestBinary {
    /// The crate, followed by `/TARGET` for integration tests.
    pub(crate) name: String,
    /// The directory of the crate.
    pub(crate) directory: PathBuf,
    pub(crate) program: PathBuf,
}

impl TestBinary {
    /// Returns a command that runs it where cargo would.
    pub(crate) fn command(&self) -> Command {
        let mut command = Command::new(&self.program);
        command.current_dir(&self.directory);
        command
    }
}

/// Builds all tests, and with them the programs that they start.
pub(crate) fn build_workspace() -> Result<Vec<TestBinary>, String> {
    build(&["--workspace", "--tests"], &tidy::members()?)
}

/// Builds the tests of one crate against the same compiled dependencies as [`build_workspace`].
pub(crate) fn build_package(package: &str) -> Result<Vec<TestBinary>, String> {
    let (selected, others): (Vec<_>, Vec<_>) = tidy::members()?
        .into_iter()
        .partition(|member| member.name == package);
    let Some(member) = selected.first() else {
        let names: Vec<String> = others.into_iter().map(|member| member.name).collect();
        let names = names.join(", ");
        return Err(format!("there is no crate {package}; there are {names}"));
    };
    // Each target is named, because `--tests` would also select those of devflow and so build the whole product.
    let mut arguments = vec![format!("--package={package}")];
    arguments.push(match member.path.join("src/lib.rs").exists() {
        true => "--lib".to_owned(),
        false => format!("--bin={package}"),
    });
    let entries = fs::read_dir(member.path.join("tests"));
    for path in entries.into_iter().flatten().flatten().map(|e| e.path()) {
        if path.join("main.rs").exists() || path.extension().is_some_and(|end| end == "rs") {
            let name = path.file_stem().unwrap_or_default().to_string_lossy();
            arguments.push(format!("--test={name}"));
        }
    }
    // The harness in jepsen starts the devflow binary, which cargo builds for devflow's own integration test.
    let manifest = fs::read_to_string(member.path.join("Cargo.toml")).unwrap_or_default();
    if package == "jepsen" || manifest.contains("\njepsen.workspace") {
        arguments.push("--test=cli".to_owned());
    }
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    build(&[&arguments[..], &cargo::ALL_FEATURES].concat(), &selected)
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
            let mut built = build(&selection, &members)?.into_iter();
            let optimised = built.find(|other| other.name == binary.name);
            *binary = optimised.ok_or(format!("{} was not built", binary.name))?;
        }
    }
    Ok(())
}

/// Builds the selected targets and returns the test binaries of `members`.
fn build(selection: &[&str], members: &[Member]) -> Result<Vec<TestBinary>, String> {
    let format = "--message-format=json-render-diagnostics";
    let build = ["test", "--frozen", "--no-run", format];
    let messages = cargo::output(&[&build[..], selection].concat())?;
    let root = std::env::current_dir().map_err(|error| format!("find the checkout: {error}"))?;
    let binaries = messages.lines();
    let binaries = binaries.filter_map(|message| parse_artifact(message, &root, members));
    Ok(binaries.collect())
}

/// Returns the test binary that one of cargo's JSON messages announces, if any.
fn parse_artifact(message: &str, root: &Path, members: &[Member]) -> Option<TestBinary> {
    let between = |start: &str, end: char| message.split_once(start)?.1.split(end).next();
    let string = |key: &str| between(&format!("\"{key}\":\""), '"');
    if !between("\"profile\":{", '}')?.contains("\"test\":true") {
        return None;
    }
    let directory = Path::new(string("manifest_path")?).parent()?;
    let mut members = members.iter();
    let member = members.find(|member| root.join(&member.path) == directory)?;
    let name = match between("\"kind\":[", ']')? {
        "\"test\"" => format!("{}/{}", member.name, string("name")?),
        "\"bin\"" if directory.join("src/lib.rs").exists() => {
            format!("{}/{}", member.name, string("name")?)
        }
        _ => member.name.clone(),
    };
    Some(TestBinary {
        name,
        directory: directory.to_owned(),
        program: string("executable")?.into(),
    })
}
