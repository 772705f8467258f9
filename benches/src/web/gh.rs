//! The server's CPU time for commands of the real `gh`, in a repository with many pull requests.

use std::io::Write;
use std::net::{Shutdown, TcpStream};
use std::os::unix::net::UnixListener;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;
use std::{fs, io, thread};

use anyhow::{Context, ensure};
use jepsen::harness::{ADMINISTRATOR, Git, PASSWORD};
use serde_json::json;

use super::cpu::wait_until_idle;
use super::{Options, client, latency};
use crate::git::http::{Connection, Target};
use crate::processes::processor_time;
use crate::report::{Goal, Report, millis};

const TARGET_MS: f64 = 20.0;
const CALLS: u32 = 50;
const COMMANDS: [&str; 3] = ["pr list", "pr view 1", "pr view change-1"];

pub(super) fn measure(options: &Options) -> anyhow::Result<()> {
    let program = options.gh.as_ref().context("pass --gh")?;
    let directory = tempfile::tempdir()?;
    let devflow = latency::start(options, directory.path())?;
    let server = devflow.id().context("the server has ended")?;
    let owner = client::with_token(devflow.listener("http")?, ADMINISTRATOR, PASSWORD)?;
    open_pulls(&owner, directory.path(), options.pulls)?;
    wait_until_idle(server)?;
    relay(directory.path(), owner.address.clone())?;
    let token = owner
        .authorization
        .unwrap_or_default()
        .replace("token ", "");
    let title = format!(
        "Server CPU per gh command, with {} open pull requests",
        options.pulls
    );
    let mut report = Report::new(&title, "DevFlow", "");
    for command in COMMANDS {
        let mut gh = Command::new(program);
        gh.args(command.split(' '))
            .env_clear()
            .envs([
                ("HOME", directory.path()),
                ("GH_CONFIG_DIR", directory.path()),
            ])
            .envs([
                ("GH_REPO", "forge.test/team/demo"),
                ("GH_TELEMETRY", "false"),
            ])
            .env("GH_ENTERPRISE_TOKEN", &token)
            .stdout(Stdio::null());
        let mut call = || {
            ensure!(gh.status()?.success(), "gh {command} failed");
            Ok(())
        };
        call()?;
        let total = cpu_time(server, || (0..CALLS).try_for_each(|_| call()))?;
        report.alone(command, "ms", millis(total / CALLS), Goal::Most(TARGET_MS));
    }
    report.print();
    Ok(())
}

pub(super) fn cpu_time(
    process: u32,
    work: impl FnOnce() -> anyhow::Result<()>,
) -> anyhow::Result<Duration> {
    let before = processor_time(process)?;
    work()?;
    Ok(processor_time(process)?.saturating_sub(before))
}

/// Creates `team/demo` with `count` pull requests, each from its own branch. The first has ten comments.
fn open_pulls(owner: &Target, directory: &Path, count: usize) -> anyhow::Result<()> {
    let post = |route, body| client::post(&mut Connection::open(owner)?, route, &body);
    post("/orgs", json!({ "username": "team" }))?;
    post(
        "/orgs/team/repos",
        json!({ "name": "demo", "private": true }),
    )?;
    let git = Git::init(directory.join("work"), false)?;
    let url = Git::url(&format!("http://{}", owner.address), "team/demo");
    git.commit("README.md", "one\n")?;
    git.run(&["push", &url, "HEAD:refs/heads/main"])?;
    let head = git.commit("README.md", "two\n")?;
    let mut refs = fs::File::create(git.directory().join(".git/packed-refs"))?;
    (0..count).try_for_each(|number| writeln!(refs, "{head} refs/heads/change-{number}"))?;
    git.run(&["push", &url, "refs/heads/change-*"])?;
    latency::fill(owner, count, |connection, number| {
        let branch = format!("change-{number}");
        let pull = json!({ "title": branch, "base": "main", "head": branch });
        client::post(connection, "/repos/team/demo/pulls", &pull).map(drop)
    })?;
    for number in 0..10 {
        post(
            "/repos/team/demo/issues/1/comments",
            json!({ "body": format!("Comment {number}") }),
        )?;
    }
    Ok(())
}

/// Configures `gh` to send everything to a Unix socket, without TLS, and connects that socket to the server.
fn relay(directory: &Path, server: String) -> io::Result<()> {
    let socket = directory.join("gh.socket");
    let config = format!("version: \"1\"\nhttp_unix_socket: {}\n", socket.display());
    fs::write(directory.join("config.yml"), config)?;
    let listener = UnixListener::bind(socket)?;
    thread::spawn(move || -> io::Result<()> {
        loop {
            let (mut client, mut server) = (listener.accept()?.0, TcpStream::connect(&server)?);
            let (mut to_client, mut to_server) = (client.try_clone()?, server.try_clone()?);
            thread::spawn(move || io::copy(&mut server, &mut to_client));
            thread::spawn(move || {
                io::copy(&mut client, &mut to_server).and(to_server.shutdown(Shutdown::Both))
            });
        }
    });
    Ok(())
}
