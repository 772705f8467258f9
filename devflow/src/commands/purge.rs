//! `devflow purge`: previews a purge, or starts it and follows its status.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context;
use clap::Args;
use http::Method;
use registry_protocol::encode_segment;
use serde_json::{Value, json};

use super::block_on;
use super::rest_client::Client;

/// The time between two requests for the status.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug, Args)]
pub(crate) struct PurgeArguments {
    /// Repository, as OWNER/NAME
    repository: String,
    /// Address of the forge, such as https://code.example.org
    #[arg(long, value_name = "URL")]
    url: String,
    /// File with an access token of an administrator of the repository, with the scope write:repository
    #[arg(long, value_name = "FILE")]
    token_file: PathBuf,
    /// File or directory whose every version is purged; may be repeated
    #[arg(long = "path", value_name = "PATH")]
    paths: Vec<String>,
    /// Commit that is purged with the files that only it has added; may be repeated
    #[arg(long = "commit", value_name = "ID")]
    commits: Vec<String>,
    /// Single version of a file; may be repeated
    #[arg(long = "blob", value_name = "ID")]
    blobs: Vec<String>,
    /// LFS object; may be repeated
    #[arg(long = "lfs", value_name = "SHA256")]
    lfs_objects: Vec<String>,
    /// Secret finding whose files are purged; may be repeated
    #[arg(long = "finding", value_name = "ID")]
    findings: Vec<i64>,
    /// The paths, commits and blobs are those of the repository's wiki
    #[arg(long)]
    wiki: bool,
    /// Purge the content, which cannot be undone. Without it, only the preview is printed
    #[arg(long)]
    yes: bool,
    /// PEM file with the certificate authority of the forge, if the system does not trust it
    #[arg(long, value_name = "FILE")]
    ca_file: Option<PathBuf>,
}

pub(crate) fn run(arguments: &PurgeArguments) -> anyhow::Result<()> {
    block_on(Box::pin(purge(arguments)))
}

async fn purge(arguments: &PurgeArguments) -> anyhow::Result<()> {
    let repository = arguments.repository.split_once('/');
    let (owner, name) = repository.context("name the repository as OWNER/NAME")?;
    let path = format!(
        "repos/{}/{}/purges",
        encode_segment(owner),
        encode_segment(name)
    );
    let client = Client::new(
        &arguments.url,
        &arguments.token_file,
        arguments.ca_file.as_deref(),
    )?;
    let body = json!({
        "paths": arguments.paths,
        "commits": arguments.commits,
        "blobs": arguments.blobs,
        "lfs_objects": arguments.lfs_objects,
        "secret_findings": arguments.findings,
        "wiki": arguments.wiki,
    });
    let preview: Value = client
        .send(Method::POST, &format!("{path}/preview"), &body)
        .await?;
    print_preview(&preview);
    anyhow::ensure!(
        preview["ref_count"] == 0,
        "rewrite or delete those refs, and run this command again"
    );
    if !arguments.yes {
        println!("Nothing was changed. Add --yes to purge the content for good.");
        return Ok(());
    }
    let mut purge: Value = client.send(Method::POST, &path, &body).await?;
    println!(
        "Started, and continues without this command: {}",
        text(&purge["html_url"])
    );
    let (path, mut shown) = (format!("{path}/{}", purge["id"]), String::new());
    loop {
        let line = progress(&purge);
        if line != shown {
            println!("{line}");
            shown = line;
        }
        if matches!(
            purge["status"].as_str(),
            Some("gone" | "waiting" | "stopped")
        ) {
            break;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        match client.send(Method::GET, &path, &Value::Null).await {
            Err(error) if error.is_temporary() => {}
            status => purge = status?,
        }
    }
    print_list(
        "LFS objects that another repository holds",
        &purge["kept_lfs_objects"],
        text,
    );
    print_list("Out of reach", &purge["out_of_reach"], text);
    anyhow::ensure!(
        purge["status"] == "gone",
        "some repositories still have refs that reach the content"
    );
    Ok(())
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

/// Returns a string or a number without control characters, since paths come from any pusher.
fn text(value: &Value) -> String {
    let text = value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_owned);
    text.replace(char::is_control, " ")
}

fn print_list(title: &str, list: &Value, describe: impl Fn(&Value) -> String) {
    if !items(list).is_empty() {
        println!("{title}:");
        items(list)
            .iter()
            .for_each(|it| println!("  {}", describe(it)));
    }
}

fn print_preview(preview: &Value) {
    println!("Commits to remove: {}", preview["commit_count"]);
    println!("Versions of files to remove: {}", preview["file_count"]);
    print_list("LFS objects to remove", &preview["lfs_objects"], |it| {
        text(&it["oid"])
    });
    print_list("Copies to remove", &preview["holders"], |it| {
        text(&it["description"])
    });
    print_list(
        "Files that stay, because other commits have them",
        &preview["kept_paths"],
        text,
    );
    print_list("Forks", &preview["forks"], |fork| {
        let refs = Vec::from_iter(items(&fork["refs"]).iter().map(text)).join(", ");
        let note = if refs.is_empty() {
            ""
        } else {
            ", whose owner must rewrite "
        };
        format!("{}{note}{refs}", text(&fork["full_name"]))
    });
    for (title, field) in [
        ("Forks that you cannot see", "hidden_fork_count"),
        ("Forks that were not searched", "unsearched_fork_count"),
    ] {
        if preview[field] != 0 {
            println!("{title}: {}", preview[field]);
        }
    }
    if preview["is_held_by_parent"] == true {
        println!("The parent of this fork holds the content too, and needs a purge of its own.");
    }
    print_list("Refs that still reach the content", &preview["refs"], text);
    print_list("Commands that rewrite them", &preview["commands"], text);
}

/// Describes the stage of a purge and what it waits for.
fn progress(purge: &Value) -> String {
    let waiting = &purge["waiting_for"];
    let mut causes = Vec::from_iter(items(&waiting["repositories"]).iter().map(text));
    for (noun, field) in [
        ("other forks", "hidden_repository_count"),
        ("frontends", "frontend_count"),
    ] {
        if waiting[field] != 0 {
            causes.push(format!("{noun}: {}", waiting[field]));
        }
    }
    causes.extend(
        items(&waiting["nodes"])
            .iter()
            .map(|id| format!("node {id}")),
    );
    causes.extend(items(&waiting["readers"]).iter().map(describe_reader));
    if purge["is_failing"] == true {
        causes.push("the last attempt failed".to_owned());
    }
    let line = match causes.is_empty() {
        true => text(&purge["status"]),
        false => format!("{} ({})", text(&purge["status"]), causes.join(", ")),
    };
    match waiting["advice"].is_string() {
        true => format!("{line}\n  {}", text(&waiting["advice"])),
        false => line,
    }
}

fn describe_reader(reader: &Value) -> String {
    let host = match reader["host"].is_string() {
        true => format!(" [{}]", text(&reader["host"])),
        false => String::new(),
    };
    let [kind, frontend, since] = ["kind", "frontend_id", "since"].map(|it| text(&reader[it]));
    format!("a {kind} on frontend {frontend}{host} since {since}")
}
