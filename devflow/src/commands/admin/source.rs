//! The backups that a command reads.

use std::sync::Arc;

use anyhow::{Context, ensure};
use backup::{Destination, Location, Rate};
use runtime::Runtime;
use serde::{Deserialize, Serialize};

use super::store::{environment, read_passphrase};
use crate::cli::DestinationArguments;
use crate::config::Config;

/// A destination with its credentials, as it is sent to a running `devflow serve`.
#[derive(Serialize, Deserialize)]
pub(super) struct Source {
    source: String,
    options: Vec<(String, String)>,
    passphrase: Option<String>,
    rate: Option<u64>,
}

impl Source {
    /// Without a destination on the command line, it is that of the schedule.
    pub(super) fn new(store: &DestinationArguments, config: &Config) -> anyhow::Result<Self> {
        let (mut source, mut options, mut passphrase) = (
            store.text().to_owned(),
            environment(),
            read_passphrase(store)?,
        );
        if source.is_empty() {
            let scheduled = config.read_backup()?;
            ensure!(
                !scheduled.destination.is_empty(),
                "name the backups' destination, or give the --config that has backup.destination"
            );
            source = scheduled.destination;
            options.extend(
                scheduled
                    .options
                    .into_iter()
                    .map(|(name, value)| (name, value.0)),
            );
            passphrase = passphrase.or(scheduled.passphrase.map(|it| it.0.trim().to_owned()));
        }
        options.extend(store.options.iter().cloned());
        if let Location::Directory(path) = source.parse()? {
            source = std::path::absolute(path)?.to_string_lossy().into_owned();
        }
        Ok(Self {
            source,
            options,
            passphrase,
            rate: store.rate,
        })
    }

    pub(super) async fn open(&self, runtime: &Runtime) -> anyhow::Result<(Destination, Arc<Rate>)> {
        let source = Destination::open(&self.source.parse()?, &self.options, false)
            .with_context(|| format!("open the destination {}", self.source))?;
        let source = source.unlock(self.passphrase.as_deref(), false).await?;
        Ok((source, Arc::new(Rate::new(self.rate, runtime.clone()))))
    }
}
