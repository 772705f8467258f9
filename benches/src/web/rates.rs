//! Anonymous requests per second for one public repository. The servers take turns within each round.

use anyhow::Context;
use jepsen::harness::{ADMINISTRATOR, Git, PASSWORD, serve};
use serde_json::json;

use super::{Options, client};
use crate::clients::{CLIENTS, request_rate};
use crate::git::http::{Connection, Target};
use crate::gitea;
use crate::report::{Goal, Report};

const TARGET_RATIO: f64 = 10.0;

/// A server that has the repository.
struct Site {
    target: Target,
    repository: String,
}

pub(super) fn measure(options: &Options) -> anyhow::Result<()> {
    let directory = tempfile::tempdir()?;
    let program = options.gitea.as_ref().context("pass --gitea PATH")?;
    let devflow = serve("devflow", directory.path())?;
    let (_gitea, address) = gitea::start(program, directory.path())?;
    let ours = Site::push(options, devflow.listener("http")?, ADMINISTRATOR, PASSWORD)?;
    let theirs = Site::push(options, &address, gitea::USER, gitea::PASSWORD)?;
    let file = format!("/REPOSITORY/src/branch/main/{}", options.file);
    let title = format!("Pages and REST beside Gitea, {CLIENTS} clients");
    let mut report = Report::new(&title, "DevFlow", "Gitea");
    for (what, path) in [
        ("repository page", "/REPOSITORY"),
        ("highlighted file", &file),
        ("GET /repos/{owner}/{repo}", "/api/v1/repos/REPOSITORY"),
    ] {
        let round = |_| Ok((ours.rate(path)?, theirs.rate(path)?));
        let rounds: anyhow::Result<Vec<_>> = (0..=options.rounds).map(round).collect();
        // The first round fills the caches.
        report.pairs(what, "/s", &rounds?[1..], Goal::Least(TARGET_RATIO));
    }
    report.print();
    Ok(())
}

impl Site {
    fn push(options: &Options, address: &str, user: &str, password: &str) -> anyhow::Result<Self> {
        let mut connection = Connection::open(&client::with_token(address, user, password)?)?;
        client::post(&mut connection, "/user/repos", &json!({ "name": "demo" }))?;
        let (target, repository) = (client::anonymous(address), format!("{user}/demo"));
        let (password, host) = (password.replace(' ', "%20"), &target.address);
        let url = format!("http://{user}:{password}@{host}/{repository}.git");
        Git::at(&options.repository).run(&["push", &url, "HEAD:refs/heads/main"])?;
        Ok(Self { target, repository })
    }

    fn rate(&self, path: &str) -> anyhow::Result<f64> {
        let path = path.replace("REPOSITORY", &self.repository);
        request_rate(
            || Connection::open(&self.target),
            |connection| client::get(connection, &path),
        )
    }
}
