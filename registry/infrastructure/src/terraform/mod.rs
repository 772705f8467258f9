//! The registry of Terraform and OpenTofu. A module's name is `NAMESPACE/NAME/SYSTEM`, and a
//! provider's is `NAMESPACE/TYPE`.
//!
//! Clients discover one registry per host. That one takes the namespace for the owner; any other is
//! reached through a `host` block in the client's configuration.

mod hcl;
mod instructions;
mod location;
mod module;
mod provider;
mod routes;
mod upstream;

use std::cmp::Ordering;

use async_trait::async_trait;
use axum::Json;
use axum::response::{IntoResponse, Response};
use registry_common::parse::compare_semver;
use registry_protocol::{
    Context, Error, Format, Instruction, PackageIndex, ReleaseFile, Result, Setup, Upstream,
};
use serde_json::json;

/// The longest part of a module's name that clients accept.
const MAX_PART_BYTES: usize = 64;

#[derive(Debug)]
pub(crate) struct Terraform;

fn is_part(part: &str) -> bool {
    let is_separator = |c| c == '-' || c == '_';
    (1..=MAX_PART_BYTES).contains(&part.len())
        && part.trim_matches(is_separator) == part
        && (part.chars()).all(|c| c.is_ascii_alphanumeric() || is_separator(c))
}

#[async_trait]
impl Format for Terraform {
    fn name(&self) -> &'static str {
        "terraform"
    }

    fn title(&self) -> &'static str {
        "Terraform"
    }

    fn canonical_name(&self, name: &str) -> Result<String> {
        let is_system = |text: &str| {
            text.bytes()
                .all(|it| matches!(it, b'a'..=b'z' | b'0'..=b'9'))
        };
        match Vec::from_iter(name.split('/'))[..] {
            ref parts @ [_, _, system]
                if parts.iter().all(|it| is_part(it)) && is_system(system) =>
            {
                Ok(name.to_owned())
            }
            [namespace, provider_type] => provider::name(namespace, provider_type),
            _ => Err(Error::invalid(format!(
                "the name {name:?} is invalid: use NAMESPACE/NAME/SYSTEM, each of up to \
                 {MAX_PART_BYTES} letters and digits; the first two can contain '-' and '_', and \
                 the last is in lower case"
            ))),
        }
    }

    fn ignores_case(&self) -> bool {
        true
    }

    fn is_replaceable(&self, file: &ReleaseFile) -> bool {
        // The checksums of providers are not in their index.
        [".zip", ".tar.gz"].iter().any(|it| file.name.ends_with(it))
    }

    fn compare_versions(&self, a: &str, b: &str) -> Ordering {
        compare_semver(a, b)
    }

    fn is_prerelease(&self, version: &str) -> bool {
        semver::Version::parse(version).is_ok_and(|it| !it.pre.is_empty())
    }

    fn host_routes(&self) -> &'static [&'static str] {
        &[
            "/.well-known/terraform.json",
            "/api/terraform/modules/{owner}",
            "/api/terraform/providers/{owner}",
        ]
    }

    fn asks_upstream(&self, path: &[&str], url: &str, all: &[&str]) -> bool {
        match path {
            ["mirror", host, ..] => provider::mirror::is_upstream_of(host, url, all),
            _ => true,
        }
    }

    fn index_marks(&self) -> &'static [&'static str] {
        &[
            r#".v1""#,
            r#""modules""#,
            r#""versions""#,
            r#""shasum""#,
            ".zip",
        ]
    }

    fn is_installable(&self, files: &[&str]) -> bool {
        // A module's `download` holds only the address of its archive.
        files.iter().any(|it| *it != "download")
    }

    async fn handle(&self, context: &Context) -> Result<Response> {
        routes::handle(context).await
    }

    fn error_response(&self, error: &Error) -> Response {
        (error.status, Json(json!({"errors": [error.message]}))).into_response()
    }

    fn instructions(&self, setup: &Setup<'_>) -> Vec<Instruction> {
        instructions::instructions(setup)
    }

    fn public_upstream(&self) -> Option<&'static str> {
        Some("https://registry.terraform.io")
    }

    async fn fetch_package(&self, upstream: &Upstream, name: &str) -> Result<Option<PackageIndex>> {
        match provider::is_provider(name) {
            true => provider::upstream::fetch_provider(upstream, name).await,
            false => upstream::fetch_module(upstream, name).await,
        }
    }
}
