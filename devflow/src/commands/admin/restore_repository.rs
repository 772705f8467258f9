//! `devflow admin restore --repository`.

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::{Context, ensure};
use backup::{Destination, Location, Progress, Rate};
use domain::{Forge, PasswordCost};
use integrations_backups::{RestoreRequest, Restored, restore_repository};
use prometheus_client::registry::Registry;
use runtime::Runtime;
use serde::{Deserialize, Serialize};
use storage_node_api::{DedupDomain, Storage};
use storage_node_client::tier::Client;

use super::socket;
use super::store::{Printed, bytes, environment, read_passphrase, utc};
use crate::cli::RestoreArguments;
use crate::commands::alone::{Alone, open_existing};
use crate::commands::{cluster, database};
use crate::config::Config;

/// A restore, as it is sent to a running `devflow serve`.
#[derive(Serialize, Deserialize)]
pub(super) struct Request {
    restore: RestoreRequest,
    source: String,
    options: Vec<(String, String)>,
    passphrase: Option<String>,
    rate: Option<u64>,
}

pub(super) async fn run(arguments: &RestoreArguments) -> anyhow::Result<()> {
    crate::output::ignore_errors();
    let (config, runtime) = (
        Config::load_forge(&arguments.common, None)?,
        Runtime::real(),
    );
    let (request, domains) = (Request::new(arguments, &config)?, &config.frontend.domains);
    let report = if config.data.join("identity").exists() {
        let tier = Client::new(
            cluster::links(&config.data, &runtime)?,
            runtime.clone(),
            config.storage.clone().validate()?,
        );
        let storage = database::open(&config, Arc::new(tier), &runtime).await?;
        storage.share().await;
        request.execute(storage, runtime, domains, &Printed).await
    } else if let Some(server) = socket::connect(&config.data).await? {
        return socket::ask(server, &request).await;
    } else {
        let directory = open_existing(&config.data)?;
        let alone = Alone::start(
            &config,
            &directory,
            runtime.clone(),
            &mut Registry::default(),
        )
        .await?;
        let report = request
            .execute(alone.storage.clone(), runtime, domains, &Printed)
            .await;
        alone.node.shutdown().await;
        report
    };
    println!("{}", report?);
    Ok(())
}

impl Request {
    /// Without a destination on the command line, the request uses that of the schedule.
    fn new(arguments: &RestoreArguments, config: &Config) -> anyhow::Result<Self> {
        let store = &arguments.store;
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
        let restore = RestoreRequest {
            repository: arguments.repository.clone().unwrap_or_default(),
            new_name: arguments.new_name.clone(),
            backup: arguments.backup,
            may_change_regions: arguments.change_regions,
        };
        Ok(Self {
            restore,
            source,
            options,
            passphrase,
            rate: store.rate,
        })
    }

    pub(super) async fn execute(
        &self,
        storage: Arc<dyn Storage>,
        runtime: Runtime,
        domains: &BTreeMap<String, u64>,
        progress: &dyn Progress,
    ) -> anyhow::Result<String> {
        let source = Destination::open(&self.source.parse()?, &self.options, false)
            .with_context(|| format!("open the destination {}", self.source))?;
        let source = source.unlock(self.passphrase.as_deref(), false).await?;
        let rate = Arc::new(Rate::new(self.rate, runtime.clone()));
        // The owners' domains are read from the cached map.
        storage.map().await?;
        let domains = domains
            .iter()
            .map(|(owner, domain)| (owner.to_ascii_lowercase(), DedupDomain(*domain)));
        let forge =
            Forge::new(storage, runtime, PasswordCost::default()).with_domains(domains.collect());
        Ok(report(
            &restore_repository(&forge, &source, rate, &self.restore, progress).await?,
        ))
    }
}

fn report(done: &Restored) -> String {
    let mut lines = vec![format!(
        "{} is back from backup {} of {}; {} were read",
        done.name,
        done.backup,
        utc(done.backup.began()),
        bytes(done.bytes_read)
    )];
    lines.extend(
        done.restored
            .iter()
            .map(|(what, count)| format!("  {what}: {count}")),
    );
    lines.push("left out:".to_owned());
    lines.extend(
        done.left_out
            .iter()
            .map(|(what, count)| format!("  {what}: {count}")),
    );
    lines.push(
        "  its avatar, subscriptions, and its ties to forks and to other repositories' issues"
            .to_owned(),
    );
    lines.push("it is private, its branches are not protected and its CI is off: change that in its settings".to_owned());
    lines.join("\n")
}
