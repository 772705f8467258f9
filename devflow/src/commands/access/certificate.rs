//! `devflow cluster certificate`.

use std::fs::{self, File};
use std::io::Write;
use std::path::Path;

use anyhow::{Context, bail, ensure};
use frontend_core::time::rfc3339;
use runtime::Timestamp;
use serde_json::json;
use storage_node_api::map::MembersChange;
use storage_node_api::members::SeenCertificate;
use storage_node_client::identity::{Identity, Trust, authority_id};

use super::{Cluster, Survey};
use crate::cli::{CertificateCommand, Common};
use crate::commands::identity;

/// One line for each invitation of this directory, so that one which was never used can be revoked too.
const ISSUED: &str = "issued.jsonl";

pub(in crate::commands) fn record_issued(data: &Path, issued: &Identity) -> anyhow::Result<()> {
    let (directory, peer) = (identity::directory(data), issued.peer());
    ensure!(
        !Trust::stored_list(&directory)?.revoked.contains(&peer.name),
        "the name {} is revoked: choose another",
        peer.name
    );
    let record = SeenCertificate {
        is_connected: false,
        ..peer.seen(
            &authority_id(issued.authority_pem())?,
            String::new(),
            Timestamp(0),
        )
    };
    let file = File::options()
        .append(true)
        .create(true)
        .open(directory.join(ISSUED));
    if let Err(error) =
        file.and_then(|mut it| it.write_all(format!("{}\n", json!(record)).as_bytes()))
    {
        eprintln!(
            "warning: cannot record the certificate {}, which is listed only once it is used: {error}",
            peer.name
        );
    }
    Ok(())
}

pub(in crate::commands) async fn run(
    common: &Common,
    command: &CertificateCommand,
) -> anyhow::Result<()> {
    let cluster = Cluster::connect(common).await?;
    let mut survey = cluster.survey().await;
    let issued = fs::read_to_string(identity::directory(&cluster.config.data).join(ISSUED))
        .unwrap_or_default();
    for record in issued
        .lines()
        .rev()
        .filter_map(|it| serde_json::from_str::<SeenCertificate>(it).ok())
    {
        survey.seen.entry(record.name.clone()).or_insert(record);
    }
    // A joining process uses this name for one handshake.
    survey.seen.remove("probe");
    match command {
        CertificateCommand::List { json } => list(&cluster, &survey, *json),
        CertificateCommand::Revoke { name, force } => {
            revoke(&cluster, &survey, &name.to_lowercase(), *force)
                .await
                .with_context(|| format!("revoke {name}"))
        }
    }
}

fn list(cluster: &Cluster, survey: &Survey, as_json: bool) -> anyhow::Result<()> {
    let trust = &cluster.map.members.trust;
    let trusted = trust
        .authorities
        .iter()
        .map(|it| authority_id(&it.certificate))
        .collect::<Result<Vec<_>, _>>()?;
    let rows = survey.seen.values().map(|it| {
        let state = match it.is_connected {
            _ if trust.revoked.contains(&it.name) => "revoked",
            _ if !trusted.is_empty() && !trusted.contains(&it.authority) => "retired",
            true => "connected",
            false => "valid",
        };
        let (node, time) = (survey.nodes.iter().find(|node| node.1.name == it.name), (it.connected.0 > 0).then(|| rfc3339(it.connected)));
        json!({
            "name": it.name, "role": it.role, "node": node.map(|it| it.0.0), "regions": it.regions, "state": state,
            "address": it.address, "last_connected": time, "authority": it.authority.get(..8),
        })
    });
    let unseen = trust
        .revoked
        .iter()
        .filter(|it| !survey.seen.contains_key(*it));
    let rows = Vec::from_iter(rows.chain(unseen.map(|it| json!({"name": it, "state": "revoked"}))));
    for node in &survey.silent {
        eprintln!(
            "warning: node {node} did not respond, so certificates that only it has met are missing"
        );
    }
    if as_json {
        println!("{}", json!(rows));
        return Ok(());
    }
    let columns = [
        ("name", 16),
        ("role", 9),
        ("node", 5),
        ("regions", 10),
        ("state", 10),
        ("address", 16),
        ("last_connected", 21),
        ("authority", 0),
    ];
    println!(
        "{}",
        columns
            .map(|(name, width)| format!("{name:width$}"))
            .join(" ")
    );
    for row in rows {
        let cell = |name: &str| {
            if row[name].is_null() {
                String::new()
            } else {
                row[name].to_string().replace(['"', '[', ']'], "")
            }
        };
        println!(
            "{}",
            columns
                .map(|(name, width)| format!("{:width$}", cell(name)))
                .join(" ")
        );
    }
    Ok(())
}

async fn revoke(cluster: &Cluster, survey: &Survey, name: &str, force: bool) -> anyhow::Result<()> {
    let (own, place) = identity::load(&cluster.config.data)?;
    ensure!(
        own.peer().name != name,
        "it is this directory's own certificate: run the command with another's --data"
    );
    ensure!(name != "probe", "joining processes need this name");
    ensure!(
        force || survey.seen.contains_key(name),
        "`devflow cluster certificate list` has no such name; --force revokes it anyway"
    );
    if let Some((node, _)) = survey.nodes.iter().find(|it| it.1.name == name) {
        let others = survey.nodes.values().filter(|it| it.name != name).count();
        if !force || others * 2 <= cluster.map.nodes.len() {
            bail!(
                "node {node} is running with it: drain and remove the node first; --force cuts it off now, if most nodes stay up"
            );
        }
    }
    cluster
        .change(&|mut members| {
            members.trust.revoked.insert(name.to_owned());
            MembersChange::Trust(members.trust)
        })
        .await?;
    println!("{name} is revoked");
    let key = if place.formation.is_some() {
        "join secret"
    } else {
        "directory identity/authority"
    };
    println!(
        "if its machine had the {key}, it can issue itself another certificate: run `devflow cluster authority add`"
    );
    println!("if it had the encryption key, replace that too: see `devflow admin secrets`");
    Ok(())
}
