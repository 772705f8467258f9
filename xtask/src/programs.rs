//! The commands that build a program of the workspace and then become it.

use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::build::{self, Cost};
use crate::{cargo, earlier, setup, tools};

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

/// Runs a subcommand of the black-box tests in `jepsen/`.
pub(crate) fn jepsen(subcommand: &str, arguments: &[String]) -> Result<(), String> {
    setup::for_testing()?;
    let devflow = build::quick(&["jepsen"])?;
    build::exec(&devflow.with_file_name("jepsen"), &[subcommand], arguments)
}

/// `./dev clients oci …`, `./dev clients web …`, `./dev clients ci`, `./dev clients TYPE…`, or `./dev clients` for git.
pub(crate) fn clients(arguments: &[String]) -> Result<(), String> {
    if let Some((_, names)) = arguments.split_first().filter(|(first, _)| *first == "web") {
        return web_clients(names);
    }
    if arguments.first().is_some_and(|first| first == "proxy") {
        return crate::proxy_clients::run(&arguments[1..]);
    }
    if arguments == ["firefox"] {
        return firefox();
    }
    if arguments == ["sso"] {
        return sso_clients();
    }
    if let Some(result) = crate::gitea_clients::run(arguments) {
        return result;
    }
    if let Some(result) = crate::github_clients::run(arguments) {
        return result;
    }
    if let Some(result) = crate::integration_clients::run(arguments) {
        return result;
    }
    if let Some((_, names)) = arguments
        .split_first()
        .filter(|(first, _)| *first == "deploy")
    {
        return crate::deploy_clients::run(names);
    }
    if arguments.first().is_some_and(|first| first == "docker") {
        return crate::deploy_clients::run_on_engines(&arguments[1..]);
    }
    if arguments.first().is_some_and(|first| first == "installed") {
        return crate::deploy_clients::run_installed(&arguments[1..]);
    }
    if arguments == ["mirrors"] {
        return with_gitea("-p git-client -p integrations-mirrors");
    }
    if let Some((_, rest)) = arguments.split_first().filter(|(first, _)| *first == "ci") {
        return crate::ci_clients::run(rest);
    }
    if arguments == ["import-registry"] {
        return registry_import();
    }
    if arguments == ["import"] {
        // One test kills the real server.
        setup::for_building()?;
        build::quick(&[])?;
        return with_gitea("-p integrations-import");
    }
    if let Some((_, rest)) = arguments
        .split_first()
        .filter(|(first, _)| *first == "model")
    {
        return crate::model_client::run(rest);
    }
    if arguments
        .first()
        .is_some_and(|first| crate::package_clients::is_selected(first))
    {
        return crate::package_clients::run(arguments);
    }
    let mut arguments = arguments.to_vec();
    if arguments.first().is_some_and(|first| first == "oci") {
        // This installs Go, which builds the conformance suite.
        setup::for_testing()?;
        arguments.extend(tools::oci_clients()?);
    }
    jepsen("clients", &arguments)
}

/// Runs all tests of some packages, with Gitea as a peer.
fn with_gitea(packages: &str) -> Result<(), String> {
    tools::gitea()?;
    let program = std::env::current_exe().map_err(|error| error.to_string())?;
    let mut tests = Command::new(program);
    tests.args(["test", "--all"]).args(packages.split(' '));
    tools::install(tests.env("GITEA", tools::directory("gitea")?.join("bin/gitea")))
}

/// Imports from a real Verdaccio and a real docker-registry.
fn registry_import() -> Result<(), String> {
    setup::for_building()?;
    tools::require_docker_registry()?;
    build::quick(&[])?;
    let mut tests = Command::new(std::env::current_exe().map_err(|error| error.to_string())?);
    tests.args("test --all -p integrations-import registries".split(' '));
    tools::install(tests.env("VERDACCIO", tools::verdaccio()?))
}

/// Runs the named tests in `e2e/`, or all of them.
fn web_clients(names: &[String]) -> Result<(), String> {
    const ALL: &[&str] = &[
        "browser",
        "identity",
        "collaboration",
        "review",
        "documents",
        "rendered-diffs",
        "boards",
        "live",
        "forms",
        "editor",
        "links",
        "lists",
        "search",
        "navigation",
        "manual",
        "security",
        "sdk",
        "schema",
        "replay",
    ];
    if let Some(name) = names.iter().find(|name| !ALL.contains(&name.as_str())) {
        return Err(format!("there is no test {name:?}; use {}", ALL.join(", ")));
    }
    let selected = ALL
        .iter()
        .filter(|name| names.is_empty() || names.iter().any(|given| given == *name));
    run_e2e(&selected.copied().collect::<Vec<_>>(), &[])
}

/// Runs the review by two people in Firefox.
fn firefox() -> Result<(), String> {
    const PROGRAM: &str = "/usr/bin/firefox-esr";
    setup::packages(&[("firefox-esr", PROGRAM)])?;
    run_e2e(&["review"], &[("E2E_FIREFOX", PROGRAM.into())])
}

/// Signs in with Chromium against Keycloak and slapd.
fn sso_clients() -> Result<(), String> {
    run_e2e(&["sso"], &[("E2E_KEYCLOAK", tools::keycloak()?)])
}

/// Builds the server and runs tests in `e2e/`, with the paths of further programs in `variables`.
fn run_e2e(names: &[&str], variables: &[(&str, PathBuf)]) -> Result<(), String> {
    setup::for_testing()?;
    let schemathesis = tools::web_clients()?;
    let devflow = build::quick(&[])?;
    let target = cargo::target_directory()?;
    let error = Command::new("node")
        .args(["--test", "--test-concurrency=1", "--test-reporter=spec"])
        .args(names.iter().map(|name| format!("e2e/{name}.test.js")))
        .envs(variables.iter().cloned())
        .env("E2E_DEVFLOW", devflow)
        .env("E2E_SCHEMATHESIS", schemathesis)
        .env("E2E_SCREENSHOTS", target.join("screenshots"))
        .exec();
    Err(format!("run node: {error}"))
}

/// `./dev upgrade [--from REV|PATH]`: starts from a binary, or from the build of a revision. The default is the last
/// revision before the machine version rose.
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
        Some((first, rest)) if first == "space" => {
            benches("space", &[&tools::space_peers()?, rest].concat())
        }
        Some((first, rest)) if first == "ci" => {
            benches("ci", &[&crate::ci_clients::peers()?, rest].concat())
        }
        Some((first, rest))
            if [
                "ci-start", "requests", "review", "scale", "mixed", "tags", "users",
            ]
            .contains(&first.as_str()) =>
        {
            benches(first, rest)
        }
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
