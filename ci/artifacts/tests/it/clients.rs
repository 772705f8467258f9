//! The services with the npm libraries that actions bundle.

use std::path::Path;
use std::process::Output;

use ci_testkit::context;
use tokio::process::Command;

use crate::ci_artifacts::support::{Job, start};

const PACKAGES: [&str; 2] = ["@actions/artifact@6.2.1", "@actions/cache@6.3.0"];

#[track_caller]
fn assert_success(output: &Output) {
    let [stdout, stderr] = [&output.stdout, &output.stderr].map(|it| String::from_utf8_lossy(it));
    assert!(output.status.success(), "{stdout}\n{stderr}");
}

/// Asks for one well-known package with an empty cache.
async fn registry_answers(directory: &Path) -> bool {
    let mut npm = Command::new("npm");
    npm.args(["view", "ms", "--fetch-retries=0", "--cache=empty-cache"]);
    let output = npm.current_dir(directory).output().await;
    output.unwrap().status.success()
}

#[tokio::test]
#[ignore = "long: installs packages from npm"]
async fn the_npm_libraries_upload_and_download() {
    let h = start(|_| {}).await;
    let directory = h.forge.path("npm");
    std::fs::create_dir_all(directory.join("workspace")).unwrap();
    std::fs::write(directory.join("package.json"), "{}").unwrap();
    std::fs::write(directory.join("clients.mjs"), include_str!("clients.mjs")).unwrap();
    let mut npm = Command::new("npm");
    npm.args([
        "install",
        "--no-audit",
        "--no-fund",
        "--ignore-scripts",
        "--prefer-offline",
    ]);
    let Ok(installed) = npm.args(PACKAGES).current_dir(&directory).output().await else {
        println!("SKIPPED: npm is not installed");
        return;
    };
    if !installed.status.success() && !registry_answers(&directory).await {
        println!("SKIPPED: the npm registry is unreachable");
        return;
    }
    assert_success(&installed);

    let (job, url) = (Job::start(&h).await, format!("http://{}", h.forge.address));
    let mut node = Command::new("node");
    node.arg("../clients.mjs")
        .current_dir(directory.join("workspace"))
        .envs([
            ("ACTIONS_RUNTIME_TOKEN", job.token()),
            ("ACTIONS_RESULTS_URL", &url),
            ("ACTIONS_CACHE_URL", &format!("{url}/api/actions_pipeline/")),
            ("ACTIONS_CACHE_SERVICE_V2", "true"),
            // The libraries only check this name, and send nothing to it.
            ("GITHUB_SERVER_URL", "http://forge.localhost"),
            ("GITHUB_API_URL", &format!("{url}/api/v1")),
            ("GITHUB_RUN_ID", &job.run.id.to_string()),
            ("GITHUB_TOKEN", context(&job.task, "token")),
            ("no_proxy", "*"),
        ]);
    node.env("GITHUB_WORKSPACE", directory.join("workspace"))
        .env("RUNNER_TEMP", &directory);
    assert_success(&node.output().await.unwrap());
}
