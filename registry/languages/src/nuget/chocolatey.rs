//! Chocolatey: NuGet feeds in a namespace of their own, with more properties and V2 upstreams.

use std::cmp::Ordering;

use async_trait::async_trait;
use axum::response::{IntoResponse, Response};
use http::StatusCode;
use registry_common::parse::from_metadata;
use registry_protocol::{
    Context, DigestSet, Error, Format, Instruction, PackageIndex, Result, Setup, Upstream,
    VersionState,
};

use super::manifest::Manifest;
use super::names::{self, Version};
use super::{NuGet, download, push, route, upstream, upstream_v2};

/// The links that Chocolatey adds to a `.nuspec`: the element, its property in a feed, and a label.
pub(super) const LINKS: [(&str, &str, &str); 5] = [
    ("projectSourceUrl", "ProjectSourceUrl", "Software source"),
    ("packageSourceUrl", "PackageSourceUrl", "Package source"),
    ("docsUrl", "DocsUrl", "Documentation"),
    ("mailingListUrl", "MailingListUrl", "Mailing list"),
    ("bugTrackerUrl", "BugTrackerUrl", "Issues"),
];

/// The results of an upstream's moderation, with their types.
const MODERATION: [(&str, &str); 5] = [
    ("IsApproved", "Boolean"),
    ("PackageStatus", "String"),
    ("PackageTestResultStatus", "String"),
    ("PackageValidationResultStatus", "String"),
    ("PackageScanStatus", "String"),
];

/// Returns the names and types of the properties that Chocolatey adds to a feed.
pub(super) fn properties() -> impl Iterator<Item = (&'static str, &'static str)> {
    let links = LINKS.map(|(_, name, _)| (name, "String"));
    links.into_iter().chain(MODERATION)
}

/// Removes the `api/v2` with which scripts for the community repository end a feed's address.
fn below_feed<'a, 'b>(path: &'a [&'b str]) -> &'a [&'b str] {
    match path {
        ["api", "v2", rest @ ..] => rest,
        path => path,
    }
}

#[derive(Debug)]
pub(crate) struct Chocolatey;

#[async_trait]
impl Format for Chocolatey {
    fn name(&self) -> &'static str {
        "chocolatey"
    }

    fn title(&self) -> &'static str {
        "Chocolatey"
    }

    fn aliases(&self) -> &'static [&'static str] {
        &["choco"]
    }

    fn canonical_name(&self, name: &str) -> Result<String> {
        NuGet.canonical_name(name)
    }

    fn ignores_case(&self) -> bool {
        true
    }

    fn checksums(&self) -> DigestSet {
        DigestSet::SHA512
    }

    fn compare_versions(&self, a: &str, b: &str) -> Ordering {
        names::compare(a, b)
    }

    fn release_key(&self, version: &str) -> String {
        version.to_lowercase()
    }

    fn is_prerelease(&self, version: &str) -> bool {
        names::is_prerelease(version)
    }

    fn token_header(&self) -> Option<&'static str> {
        NuGet.token_header()
    }

    fn is_open(&self, path: &[&str]) -> bool {
        NuGet.is_open(below_feed(path))
    }

    fn removed_state(&self) -> Option<VersionState> {
        Some(VersionState::Yanked)
    }

    fn index_marks(&self) -> &'static [&'static str] {
        &["<feed"]
    }

    async fn handle(&self, context: &Context) -> Result<Response> {
        match (context.method(), below_feed(&context.path())) {
            ("PUT", [] | ["package"]) => publish(context).await,
            ("GET", ["package", id]) => {
                let package = context.package(id).await?;
                let missing = || Error::not_found(format!("{id} has no listed version"));
                let version = &package.latest(self).ok_or_else(missing)?.version;
                let file = names::package_file(id, version);
                let mut response = download(context, id, version, &file).await?;
                // Without this header, the response gets the policy for content that can change.
                response.headers_mut().remove(http::header::CACHE_CONTROL);
                Ok(response)
            }
            ("DELETE" | "POST", ["package", id, version]) => route(context, &[id, version]).await,
            (_, path) => route(context, path).await,
        }
    }

    fn instructions(&self, setup: &Setup<'_>) -> Vec<Instruction> {
        let Setup { url, label, .. } = *setup;
        let mut add = format!(
            "choco source add --name {label} --source {}/",
            setup.read_url()
        );
        if setup.is_private {
            add += " --user token --password $env:DEVFLOW_TOKEN";
        }
        let package = (setup.package).filter(|(_, it)| Version::parse(&it.version).is_some());
        let (id, version) = package.map_or(("PACKAGE", "VERSION"), |(id, it)| (id, &it.version));
        let install = format!("choco install {id} --version '{version}' --source {label}");
        let mut push =
            format!("choco pack\nchoco push --source {url}/ --api-key $env:DEVFLOW_TOKEN");
        if url.starts_with("http:") {
            push += " --force";
        }
        vec![
            Instruction::commands("Set up", add),
            Instruction::commands("Install", install),
            Instruction::commands("Publish", push),
        ]
    }

    fn public_upstream(&self) -> Option<&'static str> {
        Some("https://community.chocolatey.org/api/v2")
    }

    async fn fetch_package(&self, upstream: &Upstream, name: &str) -> Result<Option<PackageIndex>> {
        match upstream.url().ends_with(".json") {
            true => upstream::fetch_package(upstream, name).await,
            false => upstream_v2::fetch_package(upstream, name).await,
        }
    }
}

/// Publishes a package. Its description is Markdown and takes the place of a README.
async fn publish(context: &Context) -> Result<Response> {
    let mut publication = push::receive_package(context).await?;
    let manifest: Manifest = from_metadata(&publication.metadata);
    if let Some(details) = (publication.details.as_mut()).filter(|it| it.readme.is_empty()) {
        (details.readme, details.readme_is_markdown) = (manifest.description, true);
        if !manifest.summary.is_empty() {
            details.description = manifest.summary;
        }
    }
    context.publish(publication).await?;
    Ok(StatusCode::CREATED.into_response())
}
