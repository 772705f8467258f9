//! `./dev clients TYPE…`: installs the real clients of package types and runs all their tests.

mod hex;
mod huggingface;
mod infrastructure;
mod languages;
mod models;
mod systems;

use std::process::Command;

use crate::{setup, tools};

/// The clients of one package type.
struct Clients {
    /// The type's module in the tests of its crate, then other names for it.
    names: &'static [&'static str],
    /// Debian packages, each with a file that it installs.
    debian: &'static [(&'static str, &'static str)],
    conda: &'static [&'static str],
    python: &'static [&'static str],
}

const NONE: Clients = Clients {
    names: &[],
    debian: &[],
    conda: &[],
    python: &[],
};

const GPG: (&str, &str) = ("gpg", "/usr/bin/gpg");

/// The crates that serve package types, and their types.
const CRATES: [(&str, &[Clients]); 5] = [
    ("registry-huggingface", huggingface::TYPES),
    ("registry-infrastructure", infrastructure::TYPES),
    ("registry-languages", languages::TYPES),
    ("registry-models", models::TYPES),
    ("registry-systems", systems::TYPES),
];

/// Returns every type with its crate.
fn types() -> impl Iterator<Item = (&'static str, &'static Clients)> {
    (CRATES.into_iter()).flat_map(|(name, types)| types.iter().map(move |clients| (name, clients)))
}

/// Whether an argument of `./dev clients` selects package types.
pub(crate) fn is_selected(name: &str) -> bool {
    name == "packages" || types().any(|(_, clients)| clients.names.contains(&name))
}

/// `./dev clients packages`.
pub(crate) fn run_all(names: &[String]) -> Result<(), String> {
    run(&[&["packages".to_owned()], names].concat())
}

/// Runs the tests of the named types, even after one has failed; `packages` stands for all.
pub(crate) fn run(names: &[String]) -> Result<(), String> {
    if let Some(name) = names.iter().find(|name| !is_selected(name)) {
        let known = Vec::from_iter(types().map(|(_, clients)| clients.names[0])).join(", ");
        return Err(format!(
            "there is no package type {name:?}; use packages, {known}"
        ));
    }
    let is_named = |(_, clients): &(&str, &Clients)| {
        names
            .iter()
            .any(|it| it == "packages" || clients.names.contains(&it.as_str()))
    };
    let mut failed = Vec::new();
    for (package, clients) in types().filter(is_named) {
        let mut tests = test_command(package, clients)?;
        if !tests.status().is_ok_and(|it| it.success()) {
            failed.push(clients.names[0]);
        }
    }
    match failed.is_empty() {
        true => Ok(()),
        false => Err(format!("tests failed for {}", failed.join(", "))),
    }
}

/// Installs the clients of one type, and returns the command that runs its tests.
///
/// Types cannot share a `PATH`, because several bring a `python3` with modules of their own.
fn test_command(package: &str, clients: &Clients) -> Result<Command, String> {
    let name = clients.names[0];
    let mut tests = Command::new(std::env::current_exe().map_err(|error| error.to_string())?);
    tests.args(["test", "--all", "-p", package, &format!("{name}::")]);
    let prefix = tools::directory(&format!("{name}-clients"))?;
    tools::report(setup::packages(clients.debian));
    tools::report(tools::conda(&prefix, clients.conda));
    if !clients.python.is_empty() {
        tools::report(tools::python(&prefix, clients.python));
    }
    if name == "hex" {
        tools::report(hex::install(&prefix, &mut tests));
    }
    let mut path = vec![prefix.join("bin")];
    let dotnet = prefix.join("lib/dotnet");
    if dotnet.exists() {
        tests.env("DOTNET_ROOT", &dotnet);
        path.insert(0, dotnet);
    }
    path.extend(std::env::split_paths(
        &std::env::var_os("PATH").unwrap_or_default(),
    ));
    let path = std::env::join_paths(path).map_err(|error| error.to_string())?;
    tests.env("PATH", path);
    Ok(tests)
}
