//! Starts the import of a registry, follows it and prints its report.

use std::collections::BTreeMap;

use anyhow::{bail, ensure};
use http::{Method, StatusCode};
use runtime::Runtime;
use serde::Deserialize;
use serde_json::{Value, json};

use super::display::{Bar, printable};
use super::{ImportArguments, POLL_ATTEMPTS, POLL_INTERVAL};
use crate::commands::rest_client::{Client, read_token};

/// The values of `--service` that name a registry.
pub(super) const SERVICES: [&str; 5] = ["nexus", "artifactory", "harbor", "verdaccio", "oci"];

#[derive(Deserialize)]
struct Report {
    id: i64,
    source: String,
    html_url: String,
    state: String,
    percent: usize,
    message: String,
    resume_at: Option<String>,
    /// By type and outcome.
    counts: BTreeMap<String, BTreeMap<String, u64>>,
    complete: bool,
    notes: Vec<String>,
}

#[derive(Deserialize)]
struct Item {
    #[serde(rename = "type")]
    kind: String,
    name: String,
    outcome: String,
    reason: String,
}

pub(super) async fn import(client: &Client, arguments: &ImportArguments) -> anyhow::Result<()> {
    ensure!(
        arguments.without.is_empty() && arguments.host_key.is_empty() && !arguments.owner_packages,
        "--without, --host-key and --owner-packages do not apply to a registry"
    );
    ensure!(
        !arguments.overwrite,
        "--overwrite does not apply to a registry"
    );
    let owner = client.owner(arguments.owner.as_deref()).await?;
    let token = arguments
        .source_token_file
        .as_deref()
        .map(read_token)
        .transpose()?;
    let request = json!({
        "source": arguments.source,
        "service": arguments.service,
        "auth_username": arguments.source_user,
        "auth_token": token,
        "only": arguments.only,
        "visibility": arguments.visibility.as_deref().map(str::to_ascii_lowercase),
    });
    let path = format!(
        "registry/imports/{}",
        registry_protocol::encode_segment(&owner)
    );
    let report: Report = match client.send(Method::POST, &path, &request).await {
        Err(error) if error.status == Some(StatusCode::NOT_FOUND) => {
            bail!("the forge has no owner {owner:?} whose packages this token administers")
        }
        report => report?,
    };
    let path = format!("{path}/{}", report.id);
    let report = follow(client, &path, report).await?;
    print_report(client, &path, &report).await?;
    ensure!(
        report.state == "finished",
        "{}; run this command again to continue",
        printable(&report.message)
    );
    ensure!(
        report.complete,
        "some items were left out; another run tries them again"
    );
    Ok(())
}

async fn follow(client: &Client, path: &str, mut report: Report) -> anyhow::Result<Report> {
    let (clock, mut bar, mut failures) = (Runtime::real().clock, Bar::new(1), 0);
    while !matches!(report.state.as_str(), "finished" | "failed") {
        let wait = report
            .resume_at
            .as_deref()
            .map(|time| (time, report.message.as_str()));
        bar.update(&report.source, &report.state, report.percent, wait);
        clock.sleep(POLL_INTERVAL).await;
        match client.send(Method::GET, path, &Value::Null).await {
            Ok(current) => (report, failures) = (current, 0),
            Err(error) if error.is_temporary() && failures < POLL_ATTEMPTS => failures += 1,
            Err(error) if error.status == Some(StatusCode::NOT_FOUND) => {
                bail!("the import was cancelled")
            }
            Err(error) => return Err(error.into()),
        }
    }
    bar.finish_one(&format!("{}: {}", report.source, report.state));
    Ok(report)
}

async fn print_report(client: &Client, path: &str, report: &Report) -> anyhow::Result<()> {
    let print = |line: &str| println!("  {}", printable(line));
    for (kind, counts) in &report.counts {
        let counts = counts.iter().filter(|(_, count)| **count > 0);
        let counts =
            counts.map(|(outcome, count)| format!("{count} {}", outcome.replace('_', " ")));
        print(&format!("{kind:<12}{}", Vec::from_iter(counts).join(", ")));
    }
    for page in 1.. {
        let path = format!("{path}/items?limit=50&page={page}");
        let items: Vec<Item> = client.send(Method::GET, &path, &Value::Null).await?;
        if items.is_empty() {
            break;
        }
        for it in items {
            print(&format!(
                "{}: {} {}: {}",
                it.outcome.replace('_', " "),
                it.kind,
                it.name,
                it.reason
            ));
        }
    }
    report.notes.iter().for_each(|note| print(note));
    print(&format!("Report: {}", report.html_url));
    Ok(())
}
