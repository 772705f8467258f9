//! `devflow admin lost`: the content of which no node has an intact copy, by name.

use std::collections::BTreeSet;
use std::sync::Arc;

use backup::{Lost, LostBlob, Progress, Silent};
use integrations_backups::Losses;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use storage_node_api::BlobOwner;

use super::recovery::Recovery;
use super::request::{self, Tier};
use super::store::bytes;
use crate::cli::LostArguments;
use crate::commands::holders::Nodes;
use crate::config::Config;

/// A search for lost content. Its response is the report.
#[derive(Serialize, Deserialize)]
pub(super) struct Request {
    as_json: bool,
}

/// Shows what the last recovery of this directory has left behind, and what content is nowhere.
pub(super) async fn show(arguments: &LostArguments) -> anyhow::Result<()> {
    let config = Config::load_forge(&arguments.common, None)?;
    let recovery = Recovery::load(&config.data)?;
    let report = report(&config, arguments.json).await?;
    print(recovery.as_ref(), Some(&report), arguments.json)
}

/// Searches the site of a data directory.
pub(crate) async fn report(config: &Config, as_json: bool) -> anyhow::Result<String> {
    request::run(config, request::Request::Lost(Request { as_json })).await
}

/// Shows both parts, for people or for programs.
pub(super) fn print(
    recovery: Option<&Recovery>,
    report: Option<&str>,
    as_json: bool,
) -> anyhow::Result<()> {
    if as_json {
        let content = report.map(serde_json::from_str::<Value>).transpose()?;
        println!("{}", json!({ "recovery": recovery, "content": content }));
        return Ok(());
    }
    for line in recovery.iter().flat_map(|recovery| recovery.lines()) {
        println!("{line}");
    }
    if let Some(report) = report {
        println!("{report}");
    }
    Ok(())
}

impl Request {
    pub(super) async fn execute(
        &self,
        tier: &Tier,
        progress: &dyn Progress,
    ) -> anyhow::Result<String> {
        let (forge, nodes) = (tier.forge(), Nodes::new(Arc::clone(&tier.links)));
        let progress = if self.as_json { &Silent } else { progress };
        let (storage, runtime) = (Arc::clone(&tier.storage), tier.runtime.clone());
        let found = backup::lost(storage, runtime, &nodes, progress).await?;
        let losses = Losses::of(&forge, &found.lost).await?;
        // No frontend of this release may have created the tables yet.
        if let Err(error) = losses.record(&forge).await
            && !losses.blobs.is_empty()
        {
            progress.say(&format!("cannot record the losses: {error}"));
        }
        Ok(match self.as_json {
            true => to_json(&found, &losses).to_string(),
            false => to_text(&found, &losses),
        })
    }
}

fn to_text(found: &Lost, losses: &Losses) -> String {
    let mut lines = Vec::new();
    for (blob, names) in &losses.blobs {
        let extent = match blob.length {
            Some(length) => format!("{} of {}", bytes(blob.lost_bytes()), bytes(length)),
            None => "the manifest".to_owned(),
        };
        let line = |name| format!("LOST {name}: {extent} of blob {}", blob.blob);
        lines.extend(names.iter().map(line));
    }
    if found.more > 0 {
        lines.push(format!("and {} more", found.more));
    }
    let verdict = match lines.is_empty() {
        true => "nothing is lost",
        false => {
            "run `devflow admin repair DESTINATION` with your backups, or push or publish these again"
        }
    };
    lines.push(format!(
        "checked {} repositories and {} blobs of {}: {verdict}",
        found.repositories,
        found.blobs,
        bytes(found.blob_bytes),
    ));
    lines.join("\n")
}

fn to_json(found: &Lost, losses: &Losses) -> Value {
    let entry = |(blob, names): &(LostBlob, BTreeSet<String>)| {
        let name = names.first().map(String::as_str);
        let (kind, owner, name) = match blob.owner {
            BlobOwner::Repository(id) => {
                let name = name.and_then(|it| it.rsplit(' ').next());
                ("repository", id.to_string(), name)
            }
            BlobOwner::Named(id) => ("named", id.to_string(), name),
        };
        let chunks = (blob.chunks.iter())
            .map(|chunk| json!({"id": chunk.id.to_string(), "bytes": chunk.length}));
        json!({
            "kind": kind,
            "owner": owner,
            "name": name,
            "names": names,
            "slot": blob.slot.0,
            "domain": blob.domain.0,
            "blob": blob.blob.to_string(),
            "bytes": blob.length,
            "lost_bytes": blob.lost_bytes(),
            "lost_chunks": Vec::from_iter(chunks),
        })
    };
    json!({
        "repositories": found.repositories,
        "blobs": found.blobs,
        "blob_bytes": found.blob_bytes,
        "lost": Vec::from_iter(losses.blobs.iter().map(entry)),
        "more": found.more,
    })
}
