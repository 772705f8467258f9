//! The time to import a repository's issues from one Gitea into DevFlow and into a second Gitea.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use clap::Args;
use jepsen::harness::{ADMINISTRATOR, Http, PASSWORD, Process};
use serde_json::{Value, json};

use crate::git::http::{Connection, Target};
use crate::gitea;
use crate::report::{Goal, Report};
use crate::web::client;

/// The size of the source, and the peer.
#[derive(Debug, Args)]
pub(crate) struct Options {
    /// The issues of the source. Every tenth has a comment.
    #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u64).range(1..))]
    issues: u64,
    /// Rounds. Each imports into both servers.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..))]
    rounds: u16,
    /// The Gitea binary.
    #[arg(long, value_name = "PATH")]
    gitea: PathBuf,
}

/// Creates the repository `source`.
fn fill(owner: &Target, issues: u64) -> Result<()> {
    let (mut connection, started) = (Connection::open(owner)?, Instant::now());
    let mut post = |route: &str, body: Value| client::post(&mut connection, route, &body);
    post(
        "/user/repos",
        json!({ "name": "source", "auto_init": true }),
    )?;
    let base = format!("/repos/{}/source", gitea::USER);
    let label = json!({ "name": "bug", "color": "#336699" });
    let label = post(&format!("{base}/labels"), label)?;
    for number in 1..=issues {
        let issue = json!({
            "title": format!("The service fails on case {number}"),
            "body": "It began after the last change. The log shows a timeout.",
            "labels": [label["id"]],
        });
        post(&format!("{base}/issues"), issue)?;
        if number % 10 == 0 {
            let comment = json!({ "body": "It still happens." });
            post(&format!("{base}/issues/{number}/comments"), comment)?;
        }
    }
    println!("filled in {:.0?}", started.elapsed());
    Ok(())
}

/// Imports into a server, checks the result, and returns the seconds that the request took.
fn import(base: &str, (user, password): (&str, &str), request: &Value, issues: u64) -> Result<f64> {
    // The response may take longer than the other clients wait.
    let mut curl = Command::new("curl");
    curl.args(["--silent", "--show-error", "--fail-with-body"]);
    curl.args(["--user", &format!("{user}:{password}")]);
    curl.args(["--json", &request.to_string()]);
    let started = Instant::now();
    let output = curl.arg(format!("{base}/api/v1/repos/migrate")).output()?;
    let seconds = started.elapsed().as_secs_f64();
    ensure!(output.status.success(), "{base}: {output:?}");
    let name = request["repo_name"].as_str().unwrap_or_default();
    let http = Http::new(base).as_user(user, password);
    let get = |rest: &str| http.call("GET", &format!("/api/v1/repos/{user}/{name}{rest}"), None);
    let imported = &get("")?["open_issues_count"];
    ensure!(*imported == issues, "{base} has {imported} issues");
    if issues >= 10 {
        let last = get(&format!("/issues/{}", issues / 10 * 10))?;
        ensure!(last["comments"] == 1, "{base} lacks a comment");
    }
    Ok(seconds)
}

/// Starts a server that may call servers on this machine.
pub(crate) fn start_devflow(directory: &Path) -> Result<Process> {
    let config = directory.join("devflow.toml");
    fs::write(
        &config,
        "outbound.allow = \"127.0.0.1\"\nssh.enabled = false\n",
    )?;
    let data = directory.join("data");
    let [config, data] = [&config, &data].map(|it| it.to_str().context("the path is not UTF-8"));
    let arguments = [
        "serve",
        "--config",
        config?,
        "--data",
        data?,
        "--http",
        "127.0.0.1:0",
    ];
    Process::start("devflow", &arguments, 1, directory)
}

pub(crate) fn run(options: &Options) -> Result<()> {
    let directories = [tempfile::tempdir()?, tempfile::tempdir()?];
    let (_source, source) = gitea::start(&options.gitea, directories[0].path())?;
    let owner = client::with_token(&source, gitea::USER, gitea::PASSWORD)?;
    fill(&owner, options.issues)?;
    let header = owner.authorization.as_deref().unwrap_or_default();
    let (_peer, peer) = gitea::start(&options.gitea, directories[1].path())?;
    let devflow = start_devflow(directories[1].path())?;
    let (ours, theirs) = (devflow.listener("http")?, format!("http://{peer}"));
    let mut pairs = Vec::new();
    for round in 0..options.rounds {
        let request = json!({
            "clone_addr": format!("http://{source}/{}/source", gitea::USER),
            "service": "gitea", "auth_token": header.trim_start_matches("token "),
            "repo_name": format!("copy{round}"), "issues": true, "labels": true, "milestones": true,
        });
        pairs.push((
            import(ours, (ADMINISTRATOR, PASSWORD), &request, options.issues)?,
            import(
                &theirs,
                (gitea::USER, gitea::PASSWORD),
                &request,
                options.issues,
            )?,
        ));
    }
    let mut report = Report::new("Import from a Gitea", "DevFlow", "Gitea");
    let what = format!("{} issues", options.issues);
    report.pairs(&what, "s", &pairs, Goal::Most(0.2));
    report.print();
    Ok(())
}
