//! `./dev clients gh` and `./dev clients bots DIRECTORY`: the real clients of GitHub's APIs.
//!
//! They run in a network namespace with only loopback, so that nothing can reach github.com.

use std::path::PathBuf;
use std::process::Command;

use crate::{build, setup, tools};

const CONDA: &[&str] = &["gh=2.102.0", "nodejs=24.16.0"];
const RENOVATE: &str = "renovate@44.121.2";
const RELEASE_PLEASE: &str = "release-please@17.11.2";
const INTEGRATIONS_CONDA: &[&str] = &[
    "opentofu=1.11.5",
    "terraform-provider-github=5.45.0",
    "maven=3.9.16",
];
const INTEGRATIONS_NPM: [&str; 7] = [
    "auto@11.3.6",
    "backport@10.2.0",
    "git-cliff@2.14.2",
    "github-label-sync@3.0.0",
    "probot@14.3.2",
    "release-it@21.2.0",
    RENOVATE,
];
const DEBIAN: &[(&str, &str)] = &[
    ("bubblewrap", "/usr/bin/bwrap"),
    ("chromium", "/usr/bin/chromium"),
    ("iproute2", "/usr/bin/ip"),
];

pub(crate) fn gh() -> Result<(), String> {
    tools::install(&mut test_command("gh")?)
}

/// Installs `gh` and Node.js, and returns their prefix.
pub(crate) fn install() -> Result<PathBuf, String> {
    let prefix = tools::directory("github")?;
    tools::conda(&prefix, CONDA)?;
    Ok(prefix)
}

pub(crate) fn bots(arguments: &[String]) -> Result<(), String> {
    let [directory] = arguments else {
        return Err("name the directory that has the actions' clones as OWNER/NAME".to_owned());
    };
    let actions =
        std::fs::canonicalize(directory).map_err(|error| format!("open {directory}: {error}"))?;
    let mut test = test_command("bots")?;
    let mut npm = Command::new("npm");
    npm.args([
        "install",
        "--silent",
        "--global",
        "--ignore-scripts",
        RELEASE_PLEASE,
    ]);
    tools::install(npm.arg("--prefix").arg(install()?))?;
    tools::install(test.env("E2E_ACTIONS", actions))
}

/// Runs Probot, Renovate, Terraform's provider, the library that Jenkins uses, and tools for releases.
pub(crate) fn integrations() -> Result<(), String> {
    let (mut test, prefix) = (
        test_command("integrations")?,
        tools::directory("github-integrations")?,
    );
    tools::conda(&prefix, INTEGRATIONS_CONDA)?;
    let mut npm = Command::new("npm");
    npm.args(["install", "--silent", "--ignore-scripts"])
        .args(INTEGRATIONS_NPM);
    tools::install(npm.arg("--prefix").arg(&prefix))?;
    let mut maven = Command::new(prefix.join("bin/mvn"));
    maven.arg(format!("-DoutputDirectory={}/jars", prefix.display()));
    tools::install(maven.args([
        "-B",
        "-q",
        "-f",
        "e2e/github/pom.xml",
        "org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy-dependencies",
    ]))?;
    tools::install(test.env("E2E_TOOLS", prefix))
}

/// Runs agents, version updates with Renovate, the scanners' stand-ins, and a task of the official MCP client.
pub(crate) fn proposals() -> Result<(), String> {
    let (mut test, prefix) = (test_command("proposals")?, tools::directory("proposals")?);
    tools::install(
        Command::new("npm")
            .args([
                "install",
                "--silent",
                "--ignore-scripts",
                RENOVATE,
                "--prefix",
            ])
            .arg(&prefix),
    )?;
    setup::packages(&[tools::VENV])?;
    tools::python(&prefix.join("mcp"), &[crate::integration_clients::MCP_SDK])?;
    tools::install(test.env("E2E_TOOLS", prefix))
}

/// Builds the server, and returns the command that runs a test of `e2e/github/`.
fn test_command(name: &str) -> Result<Command, String> {
    setup::for_testing()?;
    setup::packages(DEBIAN)?;
    setup::node_packages()?;
    let script =
        r#"ip link set lo up && PATH="$0/bin:$PATH" exec node --test --test-reporter=spec "$1""#;
    let mut command = Command::new("unshare");
    command
        .args(["--map-root-user", "--net", "sh", "-c", script])
        .arg(install()?)
        .arg(format!("e2e/github/{name}.test.js"))
        .env("E2E_DEVFLOW", build::quick(&[])?);
    Ok(command)
}
