//! Anonymous requests per second for one public package. The servers take turns within each round.

use std::path::Path;

use anyhow::{Context, Result};

use super::Options;
use super::site::{ABBREVIATED, Package, Site, get};
use crate::clients::{CLIENTS, request_rate};
use crate::git::http::Connection;
use crate::gitea;
use crate::report::{Goal, Report};

const TARGET_RATIO: f64 = 5.0;
const VERSIONS: usize = 20;

pub(super) fn measure(options: &Options, directory: &Path) -> Result<Report> {
    let program = options.gitea.as_ref().context("pass --gitea PATH")?;
    let (_devflow, ours) = Site::devflow("devflow", directory)?;
    let (_gitea, address) = gitea::start(program, directory)?;
    let theirs = Site::new(&address, gitea::USER, gitea::PASSWORD)?;
    let our_index = ours.publish_versions(VERSIONS)?;
    let their_index = theirs.publish_versions(VERSIONS)?;
    let package = Package::new(0, 0, 1..4)?;
    let title = format!("npm beside Gitea, {CLIENTS} clients, a package of {VERSIONS} versions");
    let mut report = Report::new(&title, "DevFlow", "Gitea");
    for (what, is_index) in [("index", true), ("4 KiB tarball", false)] {
        let rate = |site: &Site, index: &str| {
            let request = |connection: &mut Connection| match is_index {
                true => get(connection, index, ABBREVIATED),
                false => site.download(connection, &package),
            };
            request_rate(|| Connection::open(&site.anonymous), request)
        };
        let round = |_| Ok((rate(&ours, &our_index)?, rate(&theirs, &their_index)?));
        let rounds: Vec<_> = (0..=options.rounds).map(round).collect::<Result<_>>()?;
        // The first round fills the caches.
        report.pairs(what, "/s", &rounds[1..], Goal::Least(TARGET_RATIO));
    }
    Ok(report)
}
