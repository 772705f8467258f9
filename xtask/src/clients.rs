//! `./dev clients`: runs the function that the table of suites has for a name.

use std::process::Command;

use crate::suites::{Client, SUITES};
use crate::{build, package_clients, programs, setup, tools, web_clients};

/// Runs the named client, or git without a name.
pub(crate) fn run(arguments: &[String]) -> Result<(), String> {
    let Some((name, rest)) = arguments.split_first().filter(|it| !it.0.starts_with('-')) else {
        return programs::jepsen("clients", arguments);
    };
    let clients = SUITES
        .iter()
        .filter_map(|it| it.word_after("clients").zip(it.client));
    match clients.clone().find(|it| it.0 == name).map(|it| it.1) {
        Some(Client::WithArguments(run)) => run(rest),
        Some(Client::Plain(run)) if rest.is_empty() => run(),
        Some(Client::Plain(_)) => Err(format!("{name} takes no arguments")),
        None if name == "web" => web_clients::run(rest),
        None if package_clients::is_selected(name) => package_clients::run(arguments),
        None => {
            let names = Vec::from_iter(clients.map(|it| it.0)).join(", ");
            Err(format!(
                "there is no client {name:?}; use web, {names}, or a package type"
            ))
        }
    }
}

pub(crate) fn oci(arguments: &[String]) -> Result<(), String> {
    // This installs Go, which builds the conformance suite.
    setup::for_testing()?;
    programs::jepsen(
        "clients",
        &[&["oci".to_owned()][..], arguments, &tools::oci_clients()?].concat(),
    )
}

pub(crate) fn mirrors() -> Result<(), String> {
    with_gitea("-p git-client -p integrations-mirrors")
}

pub(crate) fn import() -> Result<(), String> {
    // One test kills the real server.
    setup::for_building()?;
    build::quick(&[])?;
    with_gitea("-p integrations-import")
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
pub(crate) fn import_registry() -> Result<(), String> {
    setup::for_building()?;
    tools::require_docker_registry()?;
    build::quick(&[])?;
    let mut tests = Command::new(std::env::current_exe().map_err(|error| error.to_string())?);
    tests.args("test --all -p integrations-import registries".split(' '));
    tools::install(tests.env("VERDACCIO", tools::verdaccio()?))
}
