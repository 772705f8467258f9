//! `./dev clients web`, `firefox` and `sso`: the tests in `e2e/`.

use std::os::unix::process::CommandExt;
use std::path::PathBuf;

use crate::suites::SUITES;
use crate::{build, cargo, isolation, setup, tools};

/// Runs the named tests, or all of them.
pub(crate) fn run(names: &[String]) -> Result<(), String> {
    let mut tests = Vec::from_iter(SUITES.iter().filter_map(|it| it.word_after("clients web")));
    if let Some(name) = names.iter().find(|name| !tests.contains(&name.as_str())) {
        return Err(format!(
            "there is no test {name:?}; use {}",
            tests.join(", ")
        ));
    }
    tests.retain(|test| names.is_empty() || names.iter().any(|name| name == test));
    if tests.contains(&"identity") {
        tools::report(setup::packages(&[(
            "git-credential-oauth",
            "/usr/bin/git-credential-oauth",
        )]));
    }
    let mut variables = Vec::new();
    if tests.contains(&"schema") {
        variables.push(("E2E_SCHEMATHESIS", tools::schemathesis()?));
    }
    if tests.contains(&"publishing") {
        let venv = tools::directory("publishing-clients")?;
        tools::report(setup::packages(&[tools::VENV, ("jq", "/usr/bin/jq")]));
        tools::python(&venv, &["twine==7.0.0", "uv==0.14.1"])?;
        variables.push(("E2E_PYTHON_CLIENTS", venv.join("bin")));
    }
    run_e2e(&tests, &variables)
}

/// Runs the review by two people in Firefox.
pub(crate) fn firefox() -> Result<(), String> {
    const PROGRAM: &str = "/usr/bin/firefox-esr";
    setup::packages(&[("firefox-esr", PROGRAM)])?;
    run_e2e(&["review"], &[("E2E_FIREFOX", PROGRAM.into())])
}

/// Signs in with Chromium against Keycloak and slapd.
pub(crate) fn sso() -> Result<(), String> {
    run_e2e(&["sso"], &[("E2E_KEYCLOAK", tools::keycloak()?)])
}

/// Builds the server and runs tests in `e2e/`, with the paths of further programs in `variables`.
fn run_e2e(names: &[&str], variables: &[(&str, PathBuf)]) -> Result<(), String> {
    setup::for_testing()?;
    tools::report(setup::packages(&[("chromium", "/usr/bin/chromium")]));
    setup::node_packages()?;
    let devflow = build::quick(&[])?;
    let target = cargo::target_directory()?;
    let error = isolation::command("node")
        .args(["--test", "--test-concurrency=1", "--test-reporter=spec"])
        .args(names.iter().map(|name| format!("e2e/{name}.test.js")))
        .envs(variables.iter().cloned())
        .env("E2E_DEVFLOW", devflow)
        .env("E2E_SCREENSHOTS", target.join("screenshots"))
        .exec();
    Err(format!("run node: {error}"))
}
