//! Hex packages for Elixir and Erlang: the signed repository and the API that publishes.

mod api;
mod etf;
mod index;
mod repository;
mod setup;
mod tarball;
mod terms;
mod upstream;

use std::cmp::Ordering;

use async_trait::async_trait;
use axum::Json;
use axum::response::{IntoResponse, Response};
use registry_common::file_names::MAX_VERSION_BYTES;
use registry_common::parse::compare_semver;
use registry_protocol::{
    Context, Error, Format, Instruction, PackageIndex, Result, RsaPublicKeys, Setup, Upstream,
};

/// The longest package name.
const MAX_NAME_BYTES: usize = 128;

/// The name of the repository that clients use for a dependency that names none.
const DEFAULT_REPOSITORY: &str = "hexpm";

#[derive(Debug)]
pub(crate) struct Hex;

fn is_name(name: &str) -> bool {
    name.len() <= MAX_NAME_BYTES
        && name.starts_with(|c: char| c.is_ascii_lowercase())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
}

fn is_version(version: &str) -> bool {
    version.len() <= MAX_VERSION_BYTES && semver::Version::parse(version).is_ok()
}

/// Returns a version without its build metadata, which does not tell versions apart.
fn version_key(version: &str) -> &str {
    version.split_once('+').map_or(version, |(key, _)| key)
}

fn tarball_name(name: &str, version: &str) -> String {
    format!("{name}-{version}.tar")
}

fn docs_name(name: &str, version: &str) -> String {
    format!("{name}-{version}.tar.gz")
}

/// Returns the name that is signed into every index, which clients compare with their own name for
/// the repository. A virtual registry takes the place of hex.pm, so that all dependencies use it.
fn repository_name(url: &str, label: &str) -> String {
    match url.rsplit('/').nth(2) {
        Some("packages") => label.to_ascii_lowercase(),
        _ => DEFAULT_REPOSITORY.to_owned(),
    }
}

#[async_trait]
impl Format for Hex {
    fn name(&self) -> &'static str {
        "hex"
    }

    fn title(&self) -> &'static str {
        "Hex"
    }

    fn canonical_name(&self, name: &str) -> Result<String> {
        is_name(name).then(|| name.to_owned()).ok_or_else(|| {
            Error::invalid(format!(
                "invalid package name {name:?}: use up to {MAX_NAME_BYTES} letters, digits and \
                 '_', starting with a lower-case letter"
            ))
        })
    }

    fn compare_versions(&self, a: &str, b: &str) -> Ordering {
        compare_semver(a, b)
    }

    fn release_key(&self, version: &str) -> String {
        version_key(version).to_owned()
    }

    fn is_prerelease(&self, version: &str) -> bool {
        version_key(version).contains('-')
    }

    fn is_open(&self, path: &[&str]) -> bool {
        repository::split_key(path).1 == repository::UPDATE_CHECK
    }

    fn version_at(&self, path: &[&str]) -> Option<(String, String)> {
        let (name, version) = path.last()?.strip_suffix(".tar")?.split_once('-')?;
        Some((name.to_owned(), version.to_owned()))
    }

    fn index_marks(&self) -> &'static [&'static str] {
        &["-----BEGIN"]
    }

    async fn handle(&self, context: &Context) -> Result<Response> {
        match &context.path()[..] {
            ["api", path @ ..] => api::handle(context, path).await,
            path if context.method() == "GET" => repository::get(context, path).await,
            _ => Err(context.unknown_route()),
        }
    }

    fn error_response(&self, error: &Error) -> Response {
        (error.status, Json(api::error_body(error))).into_response()
    }

    fn instructions(&self, setup: &Setup<'_>) -> Vec<Instruction> {
        setup::instructions(setup)
    }

    fn public_upstream(&self) -> Option<&'static str> {
        Some("https://repo.hex.pm")
    }

    fn verifies_upstream_signatures(&self) -> bool {
        true
    }

    fn check_upstream_key(&self, key: &str) -> Result<()> {
        RsaPublicKeys::parse(key).map(drop)
    }

    async fn fetch_package(&self, upstream: &Upstream, name: &str) -> Result<Option<PackageIndex>> {
        upstream::fetch_package(upstream, name).await
    }

    async fn fetch_catalog(&self, upstream: &Upstream, _: &str) -> Result<Vec<PackageIndex>> {
        upstream::fetch_versions(upstream).await
    }
}
