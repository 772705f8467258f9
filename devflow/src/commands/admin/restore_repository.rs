//! `devflow admin restore --repository`.

use backup::Progress;
use integrations_backups::{RestoreRequest, Restored, restore_repository};
use serde::{Deserialize, Serialize};
use storage_node_api::DedupDomain;

use super::request::{self, Tier};
use super::source::Source;
use super::store::{bytes, utc};
use crate::cli::RestoreArguments;
use crate::config::Config;

/// A restore, as it is sent to a running `devflow serve`.
#[derive(Serialize, Deserialize)]
pub(super) struct Request {
    restore: RestoreRequest,
    source: Source,
}

pub(super) async fn run(arguments: &RestoreArguments) -> anyhow::Result<()> {
    crate::output::ignore_errors();
    let config = Config::load_forge(&arguments.common, None)?;
    let restore = RestoreRequest {
        repository: arguments.repository.clone().unwrap_or_default(),
        new_name: arguments.new_name.clone(),
        backup: arguments.backup,
        may_change_regions: arguments.change_regions,
    };
    let source = Source::new(&arguments.store, &config)?;
    let request = request::Request::Restore(Request { restore, source });
    println!("{}", request::run(&config, request).await?);
    Ok(())
}

impl Request {
    pub(super) async fn execute(
        &self,
        tier: &Tier,
        progress: &dyn Progress,
    ) -> anyhow::Result<String> {
        let (source, rate) = self.source.open(&tier.runtime).await?;
        // The owners' domains are read from the cached map.
        tier.storage.map().await?;
        let domains = (tier.frontend.domains.iter())
            .map(|(owner, domain)| (owner.to_ascii_lowercase(), DedupDomain(*domain)));
        let forge = tier.forge().with_domains(domains.collect());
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
