//! `./dev clients insights`, `mcp`, `monitoring`, `neo4j` and `scim`: each installs a program and runs the tests that need it.

use std::process::Command;

use crate::{cargo, setup, tools};

pub(crate) const MCP_SDK: &str = "mcp==2.4.1";
const SCIM_TESTER: [&str; 4] = [
    "scim2-tester==0.6.5",
    "scim2-client==0.14.1",
    "scim2-models==0.12.4",
    "httpx2==2.18.4",
];
const COPY_DEPENDENCIES: &str =
    "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies";

fn tests_of(package: &str) -> Result<Command, String> {
    let mut tests = Command::new(std::env::current_exe().map_err(|error| error.to_string())?);
    tests.args(["test", "--all", "-p", package]);
    Ok(tests)
}

pub(crate) fn insights() -> Result<(), String> {
    setup::packages(&[("chromium", "/usr/bin/chromium")])?;
    setup::node_packages()?;
    let screenshots = cargo::target_directory()?.join("screenshots");
    tools::install(tests_of("reporting-insights")?.env("E2E_SCREENSHOTS", screenshots))
}

pub(crate) fn mcp() -> Result<(), String> {
    setup::packages(&[tools::VENV])?;
    let venv = tools::directory("mcp")?;
    tools::python(&venv, &[MCP_SDK])?;
    tools::install(tests_of("integrations-mcp")?.env("MCP_PYTHON", venv.join("bin/python")))
}

pub(crate) fn scim() -> Result<(), String> {
    setup::packages(&[tools::VENV])?;
    let venv = tools::directory("scim")?;
    tools::python(&venv, &SCIM_TESTER)?;
    tools::install(tests_of("frontend-scim")?.env("SCIM_PYTHON", venv.join("bin/python")))
}

pub(crate) fn monitoring() -> Result<(), String> {
    setup::packages(&[("prometheus", "/usr/bin/promtool")])?;
    tools::install(tests_of("devflow")?.arg("monitoring::"))
}

pub(crate) fn neo4j() -> Result<(), String> {
    setup::packages(&[
        ("default-jdk-headless", "/usr/bin/javac"),
        ("maven", "/usr/bin/mvn"),
    ])?;
    let libraries = tools::directory("neo4j")?.join("lib");
    let mut maven = Command::new("mvn");
    maven.args([
        "--quiet",
        "--batch-mode",
        "--file=security/dependencies/tests/neo4j/pom.xml",
        COPY_DEPENDENCIES,
    ]);
    tools::install(maven.arg(format!("-DoutputDirectory={}", libraries.display())))?;
    tools::install(tests_of("review-dependencies")?.env("NEO4J_LIBRARIES", libraries))
}
