//! The commands that build a program of the workspace and then become it.

use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};

use crate::build::{self, Cost};
use crate::{cargo, earlier, isolation, setup, tools};

/// `./dev serve [--release]`.
pub(crate) fn serve(arguments: &[String]) -> Result<(), String> {
    start_site("serve", arguments)
}

/// `./dev demo [--release]`.
pub(crate) fn demo(arguments: &[String]) -> Result<(), String> {
    start_site("demo", arguments)
}

fn start_site(subcommand: &str, arguments: &[String]) -> Result<(), String> {
    setup::for_building()?;
    let (is_release, rest) = take_flag(arguments, "--release");
    let devflow = match is_release {
        true => build::release(&[])?,
        false => build::quick(&[])?,
    };
    build::exec(&devflow, &[subcommand], &rest)
}

/// Runs a subcommand of the black-box tests in `jepsen/`. With `--release`, the cluster runs the release build.
pub(crate) fn jepsen(subcommand: &str, arguments: &[String]) -> Result<(), String> {
    setup::for_testing()?;
    let (is_release, rest) = take_flag(arguments, "--release");
    let mut jepsen = isolation::command(build::quick(&["jepsen"])?.with_file_name("jepsen"));
    if is_release {
        jepsen.env("DEVFLOW_BINARY", build::release(&[])?);
    }
    let error = jepsen.arg(subcommand).args(rest).exec();
    Err(format!("run jepsen: {error}"))
}

/// `./dev upgrade [--from REV|PATH]`: starts from a binary, or from the build of a revision. The default is the
/// latest release.
pub(crate) fn upgrade(arguments: &[String]) -> Result<(), String> {
    let mut rest = arguments.to_vec();
    let at = rest.iter().position(|argument| argument == "--from");
    let from = match at {
        Some(at) if at + 1 < rest.len() => rest.drain(at..=at + 1).next_back(),
        Some(_) => return Err("--from takes a revision or the path of a binary".to_owned()),
        None => None,
    };
    // The earlier build needs the system's libraries and cargo's configuration too.
    setup::for_building()?;
    let old = match from.as_deref().map(Path::new) {
        Some(path) if path.is_file() => path.to_owned(),
        _ => earlier::build(from.as_deref())?,
    };
    let old = old.to_str().ok_or("the path is not UTF-8")?.to_owned();
    jepsen("upgrade", &[&["--old".to_owned(), old], &rest[..]].concat())
}

/// `./dev simulate`.
pub(crate) fn simulate(arguments: &[String]) -> Result<(), String> {
    build_simulation("--bin=jepsen-simulation")?;
    build::exec(
        &build::keep("simulation/jepsen-simulation")?,
        &[],
        arguments,
    )
}

/// `./dev model SCENARIO DEPTH`.
pub(crate) fn model(arguments: &[String]) -> Result<(), String> {
    build_simulation("--example=check")?;
    build::exec(&build::keep("simulation/examples/check")?, &[], arguments)
}

/// `./dev bench registry|packages|ci|web …`, or `./dev bench REPOSITORY…` for git.
pub(crate) fn bench(arguments: &[String]) -> Result<(), String> {
    match arguments.split_first() {
        Some((first, rest)) if first == "registry" => {
            benches("registry", &[&tools::registry_peers()?, rest].concat())
        }
        Some((first, rest)) if first == "packages" => {
            benches("packages", &[&tools::package_peers()?, rest].concat())
        }
        Some((first, rest)) if ["neighbours", "team", "users"].contains(&first.as_str()) => {
            benches(first, &[&tools::gitea()?, rest].concat())
        }
        Some((first, rest)) if first == "space" => {
            benches("space", &[&tools::space_peers()?, rest].concat())
        }
        Some((first, rest)) if first == "ci" => {
            benches("ci", &[&crate::ci_clients::peers()?, rest].concat())
        }
        Some((first, rest))
            if [
                "ci-start",
                "regions",
                "requests",
                "retention",
                "review",
                "rules",
                "scale",
                "mixed",
                "storm",
                "tags",
                "writers",
                "ref-history",
            ]
            .contains(&first.as_str()) =>
        {
            benches(first, rest)
        }
        Some((first, _)) if first == "chart" => benches(first, &["--quick-build".to_owned()]),
        Some((first, rest)) if first == "web" => {
            let gh = crate::github_clients::install()?.join("bin/gh");
            let gh = [format!("--gh={}", gh.display())];
            benches(first, &[&tools::gitea()?, &gh[..], rest].concat())
        }
        Some((first, rest)) if first == "import" => {
            benches(first, &[&tools::gitea()?, rest].concat())
        }
        Some((first, rest)) if first == "search" => bench_search(rest),
        _ => benches("git", arguments),
    }
}

/// `./dev bench search DIRECTORY`.
fn bench_search(arguments: &[String]) -> Result<(), String> {
    setup::for_building()?;
    let mut options = tools::search_peers()?;
    let (is_quick, rest) = take_flag(arguments, "--quick-build");
    let devflow = match std::env::var_os("DEVFLOW_BINARY") {
        Some(path) => PathBuf::from(path),
        None if is_quick => build::quick(&[])?,
        None => build::release(&[])?,
    };
    options.push(format!("--devflow={}", devflow.display()));
    options.extend(rest);
    let script = ["-B", "-u", "benches/search/main.py"];
    build::exec(Path::new("python3"), &script, &options)
}

/// Runs a subcommand of `benches/` on the release build, or with `--quick-build` on that of `./dev serve`.
pub(crate) fn benches(subcommand: &str, arguments: &[String]) -> Result<(), String> {
    setup::for_building()?;
    let (is_quick, rest) = take_flag(arguments, "--quick-build");
    let devflow = match is_quick {
        true => build::quick(&["benches"])?,
        false => build::release(&["benches"])?,
    };
    build::exec(&devflow.with_file_name("benches"), &[subcommand], &rest)
}

fn build_simulation(target: &str) -> Result<(), String> {
    setup::for_building()?;
    Cost::SIMULATION.run(build::command("build")?.arg(target).args(cargo::SIMULATION))?;
    Ok(())
}

/// Returns whether `flag` is among the arguments, and the other arguments.
fn take_flag(arguments: &[String], flag: &str) -> (bool, Vec<String>) {
    let rest: Vec<String> = arguments.iter().filter(|it| *it != flag).cloned().collect();
    (rest.len() < arguments.len(), rest)
}
