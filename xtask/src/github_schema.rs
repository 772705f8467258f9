//! `./dev clients github-schema`: checks the REST responses, webhook payloads and the GraphQL schema
//! against GitHub's published descriptions.

use std::path::PathBuf;
use std::process::Command;

use crate::{cargo, setup, tools};

/// The crates whose tests call the REST routes.
const REST_CRATES: [&str; 4] = [
    "github-accounts",
    "github-actions",
    "github-issues",
    "github-repositories",
];

pub(crate) fn run() -> Result<(), String> {
    setup::node_packages()?;
    let rest = octokit_file("openapi", "23.0.2", "generated/ghes-3.17.json")?;
    let recordings = cargo::target_directory()?.join("github-recordings");
    let script = |step: &str| {
        let mut node = Command::new("node");
        tools::install(
            node.args(["e2e/github/schema.js", step])
                .args([&recordings, &rest]),
        )
    };
    script("prepare")?;
    let mut tests = Command::new(std::env::current_exe().map_err(|error| error.to_string())?);
    tests
        .args(["test", "-p", "integrations-webhooks"])
        .args(REST_CRATES.iter().flat_map(|name| ["-p", name]));
    tools::install(tests.env("GITHUB_API_RECORD", &recordings))?;
    let mut server = Command::new(std::env::current_exe().map_err(|error| error.to_string())?);
    tools::install(
        server
            .args([
                "test",
                "-p",
                "devflow",
                "github::features",
                "github::changes",
                "github::inline_comments",
                "github::rulesets",
            ])
            .env("GITHUB_API_RECORD", &recordings),
    )?;
    script("check")?;
    let webhooks = octokit_file("openapi-webhooks", "12.1.0", "generated/ghes-3.17.json")?;
    let mut node = Command::new("node");
    tools::install(
        node.arg("e2e/github/payloads.js")
            .args([&recordings, &webhooks]),
    )?;
    let mut node = Command::new("node");
    tools::install(
        node.arg("e2e/github/schema-coverage.js")
            .args([&rest, &webhooks]),
    )?;
    check_graphql()
}

fn check_graphql() -> Result<(), String> {
    let published = octokit_file("graphql-schema", "16.0.0", "schema.graphql")?;
    let served = cargo::target_directory()?.join("github-graphql.json");
    let mut test = Command::new(std::env::current_exe().map_err(|error| error.to_string())?);
    test.args(["test", "-p", "github-graphql", "introspection"]);
    tools::install(test.env("GITHUB_GRAPHQL_RECORD", &served))?;
    let mut node = Command::new("node");
    tools::install(
        node.arg("e2e/github/graphql-subset.js")
            .args([served, published]),
    )
}

/// Downloads one file of an `@octokit` package, unless it is cached.
fn octokit_file(package: &str, version: &str, file: &str) -> Result<PathBuf, String> {
    let name = format!("octokit-{package}-{version}");
    let (directory, member) = (tools::directory(&name)?, format!("package/{file}"));
    if !directory.join(&member).exists() {
        std::fs::create_dir_all(&directory)
            .map_err(|error| format!("create {}: {error}", directory.display()))?;
        let (mut npm, mut tar) = (Command::new("npm"), Command::new("tar"));
        npm.args(["pack", "--silent", &format!("@octokit/{package}@{version}")]);
        tar.args(["-xzf", &format!("{name}.tgz"), &member]);
        tools::install(npm.current_dir(&directory))?;
        tools::install(tar.current_dir(&directory))?;
    }
    Ok(directory.join(member))
}
