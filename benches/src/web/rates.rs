//! Anonymous requests per second for one public repository. The servers take turns within each round.

use super::site::{Site, Sites};
use super::{Options, client};
use crate::clients::{CLIENTS, request_rate};
use crate::git::http::Connection;
use crate::report::{Goal, Report};

const TARGET_RATIO: f64 = 10.0;

pub(super) fn measure(options: &Options) -> anyhow::Result<()> {
    let directory = tempfile::tempdir()?;
    let sites = Sites::start(options, directory.path())?;
    let file = format!("/REPOSITORY/src/branch/main/{}", options.file);
    let title = format!("Pages and REST beside Gitea, {CLIENTS} clients");
    let mut report = Report::new(&title, "DevFlow", "Gitea");
    for (what, path) in [
        ("repository page", "/REPOSITORY"),
        ("highlighted file", &file),
        ("GET /repos/{owner}/{repo}", "/api/v1/repos/REPOSITORY"),
    ] {
        let round = |_| Ok((rate(&sites.ours, path)?, rate(&sites.theirs, path)?));
        let rounds: anyhow::Result<Vec<_>> = (0..=options.rounds).map(round).collect();
        // The first round fills the caches.
        report.pairs(what, "/s", &rounds?[1..], Goal::Least(TARGET_RATIO));
    }
    report.print();
    Ok(())
}

fn rate(site: &Site, path: &str) -> anyhow::Result<f64> {
    let path = path.replace("REPOSITORY", &site.repository);
    request_rate(
        || Connection::open(&site.anonymous),
        |connection| client::get(connection, &path),
    )
}
