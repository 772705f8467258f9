//! `devflow import`: starts imports on a forge through its REST API, and follows them.

mod display;
mod organization;
mod registry;

use std::path::PathBuf;
use std::time::Duration;

use anyhow::ensure;
use clap::{Args, ValueEnum};
use http::{Method, StatusCode};
use runtime::Runtime;
use serde::Deserialize;
use serde_json::{Value, json};

use self::display::{Bar, Report};
use super::block_on;
use crate::commands::rest_client::{Client, read_token};

/// The time between two reads of an import's progress.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The reads in a row that may fail, as while the forge restarts: about five minutes of them.
const POLL_ATTEMPTS: u32 = 600;

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Part {
    Issues,
    PullRequests,
    Reactions,
    Releases,
    Packages,
    Wiki,
    Lfs,
    /// The pull request that converts GitLab CI or Bitbucket Pipelines
    Ci,
}

#[derive(Debug, Args)]
pub(crate) struct ImportArguments {
    /// Address of a repository, an organisation, a group or a workspace, or of a package registry
    #[arg(value_name = "SOURCE")]
    source: String,
    /// Address of the forge to import into, such as https://code.example.org
    #[arg(long, value_name = "URL")]
    url: String,
    /// File with an access token of that forge, with the scopes write:repository and write:package
    /// (for a registry: write:package and write:user)
    #[arg(long, value_name = "FILE")]
    token_file: PathBuf,
    /// git, gitea, github, gitlab or bitbucket; for a registry nexus, artifactory, harbor, verdaccio
    /// or oci [default: by the host, or else git]
    #[arg(long)]
    service: Option<String>,
    /// File with an access token or a password of the source, or a private key for an SSH address
    #[arg(long, value_name = "FILE")]
    source_token_file: Option<PathBuf>,
    /// User name for a password, or the email address for a Bitbucket API token
    #[arg(long, value_name = "NAME", requires = "source_token_file")]
    source_user: Option<String>,
    /// Fingerprint or public key of the server at an SSH address
    #[arg(long, value_name = "KEY")]
    host_key: Vec<String>,
    /// User or organisation that gets the repositories or packages [default: the token's user]
    #[arg(long, value_name = "NAME")]
    owner: Option<String>,
    /// Import only the repositories, Harbor projects, images or npm packages with these names
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    only: Vec<String>,
    /// Leave these parts out
    #[arg(long, value_name = "PARTS", value_delimiter = ',', ignore_case = true)]
    without: Vec<Part>,
    /// Also import the source owner's packages that belong to no repository, as private ones
    #[arg(long)]
    owner_packages: bool,
    /// Also copy a GitHub organisation's teams, grants, rules, properties, variables and webhooks into --owner
    #[arg(long, requires_all = ["owner", "source_token_file"])]
    organization: bool,
    /// File with lines such as `octocat,alice`: a GitHub login, and the account that gets its access
    #[arg(long, value_name = "FILE", requires = "organization")]
    accounts: Option<PathBuf>,
    /// Update the repositories that were imported before, with what has changed or was left out
    #[arg(long)]
    update: bool,
    /// In an update, take the source's version of what has changed on both sides
    #[arg(long, requires = "update")]
    overwrite: bool,
    /// Make every repository private [default: as at the source]
    #[arg(long)]
    private: bool,
    /// Visibility of the new packages from a registry [default: private]
    #[arg(long, value_parser = ["private", "internal", "public"], conflicts_with = "private")]
    visibility: Option<String>,
    /// PEM file with certificate authorities to trust for the forge
    #[arg(long, value_name = "FILE")]
    ca_file: Option<PathBuf>,
}

/// A repository of the source.
#[derive(Deserialize)]
struct SourceRepository {
    name: String,
    clone_addr: String,
    service: String,
}

pub(crate) fn run(arguments: &ImportArguments) -> anyhow::Result<()> {
    block_on(Box::pin(import(arguments)))
}

impl ImportArguments {
    /// Returns the request that imports one repository. `source` has the credentials.
    fn request(&self, source: &Value, found: &SourceRepository, is_first: bool) -> Value {
        let has = |part| !self.without.contains(&part);
        let has_api = |part| found.service != "git" && has(part);
        let has_tracker = has_api(Part::Issues) || has_api(Part::PullRequests);
        json!({
            "clone_addr": if found.service == "git" { &self.source } else { &found.clone_addr },
            "service": found.service,
            "auth_username": source["auth_username"],
            "auth_token": source["auth_token"],
            "repo_owner": self.owner,
            "repo_name": found.name,
            "private": self.private.then_some(true),
            "labels": has_tracker,
            "milestones": has_tracker,
            "issues": has_api(Part::Issues),
            "pull_requests": has_api(Part::PullRequests),
            "releases": has_api(Part::Releases),
            "packages": has_api(Part::Packages),
            "owner_packages": self.owner_packages && is_first,
            "host_keys": self.host_key.join("\n"),
            "wiki": has(Part::Wiki),
            "lfs": has(Part::Lfs),
            "convert_ci": has(Part::Ci),
            "reactions": has(Part::Reactions),
            "update": self.update,
            "overwrite": self.overwrite,
        })
    }
}

async fn import(arguments: &ImportArguments) -> anyhow::Result<()> {
    let client = Client::new(
        &arguments.url,
        &arguments.token_file,
        arguments.ca_file.as_deref(),
    )?;
    let service = arguments.service.as_deref().unwrap_or_default();
    if registry::SERVICES.contains(&service.trim().to_lowercase().as_str()) {
        return registry::import(&client, arguments).await;
    }
    ensure!(
        arguments.visibility.is_none(),
        "--visibility needs the --service of a registry"
    );
    if !arguments.organization {
        return import_repositories(client, arguments).await;
    }
    let copy = organization::Migration::prepare(&client, arguments).await?;
    // The repositories that did arrive need their rules, whatever became of the others.
    let imported = import_repositories(client.clone(), arguments).await;
    let copied = Box::pin(copy.run(&finished_imports(&client).await?, arguments)).await;
    imported.and(copied)
}

async fn import_repositories(client: Client, arguments: &ImportArguments) -> anyhow::Result<()> {
    let source = json!({
        "clone_addr": arguments.source,
        "service": arguments.service,
        "auth_username": arguments.source_user,
        "auth_token": arguments.source_token_file.as_deref().map(read_token).transpose()?,
    });
    let mut found: Vec<SourceRepository> = client
        .send(Method::POST, "imports/discover", &source)
        .await?;
    let is_named = |it: &SourceRepository, name: &String| it.name.eq_ignore_ascii_case(name.trim());
    for name in &arguments.only {
        ensure!(
            found.iter().any(|it| is_named(it, name)),
            "the source has no repository {name:?}"
        );
    }
    found.retain(|it| {
        arguments.only.is_empty() || arguments.only.iter().any(|name| is_named(it, name))
    });
    ensure!(
        !found.is_empty(),
        "the source has no repository that the token may read"
    );

    let earlier = finished_imports(&client).await?;
    let (mut bar, mut started, mut failed) = (Bar::new(found.len()), Vec::<Report>::new(), 0);
    for repository in &found {
        // The owner's packages come with the first import that starts, not with one that is skipped.
        let request = arguments.request(&source, repository, started.is_empty());
        match client
            .send::<Report>(Method::POST, "imports", &request)
            .await
        {
            Ok(report) => started.push(report),
            Err(error) if arguments.update && error.status == Some(StatusCode::LOCKED) => {
                bar.finish_one(&format!("{}: archived here, not updated", repository.name));
            }
            Err(error) => {
                let done = earlier
                    .iter()
                    .find(|it| it.is_of(&repository.clone_addr, arguments.owner.as_deref()));
                match done.filter(|_| error.status == Some(StatusCode::CONFLICT)) {
                    Some(done) => bar.finish_one(&format!("{}: imported earlier", done.full_name)),
                    None => {
                        failed += 1;
                        bar.finish_one(&format!("{}: {error}", repository.name));
                    }
                }
            }
        }
    }
    let mut incomplete = 0;
    for report in started {
        let report = follow(&client, &mut bar, report).await?;
        failed += usize::from(report.state != "finished");
        incomplete += usize::from(report.is_incomplete());
        bar.finish_one(&report.summary());
    }
    ensure!(
        failed == 0,
        "{failed} of {} repositories were not imported; run this command again to continue",
        found.len()
    );
    ensure!(
        incomplete == 0,
        "{incomplete} of {} repositories are incomplete; run this command with --update to try again",
        found.len()
    );
    Ok(())
}

/// Lists the imports that the token's user has finished.
async fn finished_imports(client: &Client) -> anyhow::Result<Vec<Report>> {
    let mut finished = Vec::new();
    for page in 1.. {
        let path = format!("imports?limit=50&page={page}");
        let reports: Vec<Report> = client.send(Method::GET, &path, &Value::Null).await?;
        if reports.is_empty() {
            break;
        }
        finished.extend(reports.into_iter().filter(|it| it.state == "finished"));
    }
    Ok(finished)
}

/// Shows an import's progress until it has finished or failed.
async fn follow(client: &Client, bar: &mut Bar, mut report: Report) -> anyhow::Result<Report> {
    let (clock, path, mut failures) = (Runtime::real().clock, format!("imports/{}", report.id), 0);
    loop {
        match client.send(Method::GET, &path, &Value::Null).await {
            Ok(current) => (report, failures) = (current, 0),
            Err(error) if error.is_temporary() && failures < POLL_ATTEMPTS => failures += 1,
            Err(error) if error.status == Some(StatusCode::NOT_FOUND) => {
                "cancelled".clone_into(&mut report.state);
            }
            Err(error) => return Err(error.into()),
        }
        if !matches!(report.state.as_str(), "queued" | "running" | "waiting") {
            return Ok(report);
        }
        bar.show(&report);
        clock.sleep(POLL_INTERVAL).await;
    }
}
