//! `devflow admin repair`: takes lost content from backups.

use std::sync::Arc;

use anyhow::ensure;
use backup::Progress;
use git_store::GitStore;
use prometheus_client::registry::Registry;
use serde::{Deserialize, Serialize};

use super::request::{self, Tier};
use super::source::Source;
use crate::cli::RepairArguments;
use crate::commands::holders::Nodes;
use crate::config::Config;

/// A repair, as it is sent to a running `devflow serve`.
#[derive(Serialize, Deserialize)]
pub(super) struct Request(Source);

pub(super) async fn run(arguments: &RepairArguments) -> anyhow::Result<()> {
    let config = Config::load_forge(&arguments.common, None)?;
    let request = request::Request::Repair(Request(Source::new(&arguments.store, &config)?));
    println!("{}", request::run(&config, request).await?);
    Ok(())
}

impl Request {
    pub(super) async fn execute(
        &self,
        tier: &Tier,
        progress: &dyn Progress,
    ) -> anyhow::Result<String> {
        let (source, rate) = self.0.open(&tier.runtime).await?;
        let (forge, nodes) = (tier.forge(), Nodes::new(Arc::clone(&tier.links)));
        // A running frontend holds the lock of its own cache.
        let (cache, mut settings) = (tempfile::tempdir_in(&tier.data)?, tier.frontend.clone());
        settings.cache_directory = cache.path().to_owned();
        let git = GitStore::open(
            settings.validate()?.git_store(),
            forge.clone(),
            Arc::clone(&tier.storage),
            tier.runtime.clone(),
            git_store::Metrics::register(&mut Registry::default()),
        )?;
        let [before, after] =
            integrations_backups::repair((&forge, &git), &nodes, (&source, rate), progress).await?;
        let (before, left) = (before.names(), after.names());
        let repaired = before
            .difference(&left)
            .map(|it| format!("repaired {it}\n"));
        let repaired = String::from_iter(repaired);
        ensure!(
            left.is_empty(),
            "some content is still lost\n{repaired}{}push or publish these again",
            String::from_iter(left.iter().map(|it| format!("LOST {it}\n")))
        );
        Ok(format!(
            "{repaired}nothing is lost, as far as reads and scrubs have found"
        ))
    }
}
