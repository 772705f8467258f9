//! Rust crates: cargo's sparse index and web API.

mod index;
mod inspector;
mod manifest;
mod routes;
mod upstream;

use std::cmp::Ordering;

use async_trait::async_trait;
use axum::Json;
use axum::response::{IntoResponse, Response};
use registry_common::parse::compare_semver;
use registry_protocol::{
    Context, Error, Format, Inspector, Instruction, PackageIndex, Result, Setup, Upstream,
    VersionState,
};
use serde_json::json;

/// The longest name of a crate, as on crates.io.
const MAX_NAME_BYTES: usize = 64;

#[derive(Debug)]
pub(crate) struct Cargo;

/// Returns a version without its build metadata, which does not tell versions apart.
fn version_key(version: &str) -> &str {
    version.split_once('+').map_or(version, |(key, _)| key)
}

fn check_name(name: &str) -> Result<()> {
    let is_valid = name.len() <= MAX_NAME_BYTES
        && name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
        && (name.chars()).all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_'));
    is_valid.then_some(()).ok_or_else(|| {
        Error::invalid(format!(
            "invalid crate name {name:?}: use at most {MAX_NAME_BYTES} ASCII letters, digits, \
             '-' and '_', and start with a letter or '_'"
        ))
    })
}

#[async_trait]
impl Format for Cargo {
    fn name(&self) -> &'static str {
        "cargo"
    }

    fn title(&self) -> &'static str {
        "Cargo"
    }

    fn canonical_name(&self, name: &str) -> Result<String> {
        check_name(name).map(|()| name.to_owned())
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

    fn removed_state(&self) -> Option<VersionState> {
        Some(VersionState::Yanked)
    }

    fn inspector(&self) -> Option<&'static dyn Inspector> {
        Some(&Self)
    }

    fn translate_path(&self, path: &[&str]) -> Option<Vec<String>> {
        Some(
            path.strip_prefix(&["index"])?
                .iter()
                .map(|it| (*it).to_owned())
                .collect(),
        )
    }

    fn index_marks(&self) -> &'static [&'static str] {
        &[r#""cksum""#, r#""dl""#]
    }

    fn resolved_series(&self, version: &str) -> Option<String> {
        // A lock file has the dependencies of all platforms, in each incompatible version that is required.
        let version = semver::Version::parse(version).ok()?;
        Some(match (version.major, version.minor) {
            (0, 0) => format!("0.0.{}", version.patch),
            (0, minor) => format!("0.{minor}"),
            (major, _) => major.to_string(),
        })
    }

    async fn handle(&self, context: &Context) -> Result<Response> {
        routes::handle(context).await
    }

    fn error_response(&self, error: &Error) -> Response {
        let body = json!({"errors": [{"detail": error.message}]});
        (error.status, Json(body)).into_response()
    }

    fn instructions(&self, setup: &Setup<'_>) -> Vec<Instruction> {
        const CONFIG: &str = ".cargo/config.toml";
        let (url, mut label) = (setup.url, setup.label.replace('.', "-"));
        if !label.starts_with(|c: char| c.is_ascii_alphabetic()) {
            label.insert(0, '_');
        }
        // An imported version can be any text, and must not become part of a command.
        let is_valid = |(_, release): &(&str, &registry_protocol::Release)| {
            semver::Version::parse(&release.version).is_ok()
        };
        let wanted = match setup.package.filter(is_valid) {
            Some((name, release)) => format!("{name}@{}", version_key(&release.version)),
            None => "NAME".to_owned(),
        };
        let index = format!("[registries.{label}]\nindex = \"sparse+{url}/");
        let anonymous = (!setup.is_private).then(|| {
            let text = format!("{index}{}/\"", routes::PUBLIC);
            Instruction::file("Set up without a token", CONFIG, text)
        });
        let with_token = format!("{index}\"\ncredential-provider = \"cargo:token\"");
        let log_in = format!("echo \"$DEVFLOW_TOKEN\" | cargo login --registry {label}");
        let replacement = (!setup.is_hosted()).then(|| {
            let text = format!("[source.crates-io]\nreplace-with = \"{label}\"");
            Instruction::file("Use in place of crates.io", CONFIG, text)
        });
        let steps = anonymous.into_iter().chain([
            Instruction::file("Set up with a token", CONFIG, with_token),
            Instruction::commands("Log in", log_in),
            Instruction::commands("Install", format!("cargo add {wanted} --registry {label}")),
            Instruction::commands("Publish", format!("cargo publish --registry {label}")),
        ]);
        steps.chain(replacement).collect()
    }

    fn public_upstream(&self) -> Option<&'static str> {
        Some("https://index.crates.io")
    }

    async fn fetch_package(&self, upstream: &Upstream, name: &str) -> Result<Option<PackageIndex>> {
        upstream::fetch(upstream, name).await
    }
}
