//! The provider registry protocol.

use axum::response::{IntoResponse, Response};
use http::StatusCode;
use registry_common::parse::from_metadata;
use registry_protocol::{Context, Document, Error, Package, Release, ReleaseFile, Result, Site};
use serde_json::{Value, json};

use super::upstream::{ARCHIVE_URL, Download, SIGNATURE_URL, SUMS_URL};
use super::{Metadata, Platform, archive};
use crate::terraform::routes::without_origin;

const SUMS: &str = "SHA256SUMS";
const SIGNATURE: &str = "SHA256SUMS.sig";

/// The time by which a signature is backdated. Clients refuse one from their future.
const CLOCK_SKEW_MILLIS: u64 = 60 * 60 * 1000;

/// The digits at the end of a fingerprint that are the key's ID.
const KEY_ID_DIGITS: usize = 16;

pub(crate) async fn handle(context: &Context, name: &str, path: &[&str]) -> Result<Response> {
    match (context.method(), path) {
        ("GET", ["versions"]) => {
            let package = context.package(name).await?;
            context
                .document(&package, "provider", render_versions)
                .await
        }
        ("GET", [version, "download", os, arch, rest @ ..]) => {
            let platform = Platform::new(os, arch).ok_or_else(|| context.unknown_route())?;
            let package = &context.package(name).await?;
            let release = archive::release(package, version)?;
            context.note_use(release);
            let build = Build {
                context,
                package,
                release,
                platform,
            };
            let document = match rest {
                [] => Document::json(&build.describe().await?)?,
                [SUMS] => Document::text(build.checksums(SUMS_URL).await?),
                [SIGNATURE] => Document::new(
                    "application/octet-stream",
                    build.checksums(SIGNATURE_URL).await?,
                ),
                _ => return Err(context.unknown_route()),
            };
            context.respond(document).await
        }
        ("GET", [version, file]) => archive::serve(context, name, version, file).await,
        ("PUT", [version, file]) => {
            archive::publish(context, name, version, file).await?;
            Ok(StatusCode::CREATED.into_response())
        }
        ("PUT", [_]) => Err(Error::invalid("add the archive's file name to the address")),
        ("DELETE", [version]) => {
            let version = version.strip_prefix('v').unwrap_or(version);
            context.delete_version(name, version).await?;
            Ok(StatusCode::NO_CONTENT.into_response())
        }
        _ => Err(context.unknown_route()),
    }
}

fn render_versions(package: &Package, _: &Site) -> Result<Document> {
    let offered = package.releases.iter().filter(|it| !it.is_yanked());
    let versions = offered.map(|release| {
        let platforms = release
            .files
            .iter()
            .filter_map(|it| Platform::of_file(&it.name));
        json!({
            "version": release.version,
            "protocols": from_metadata::<Metadata>(&release.metadata).protocols,
            "platforms": Vec::from_iter(platforms),
        })
    });
    Document::json(&json!({"id": package.name, "versions": Vec::from_iter(versions)}))
}

/// One platform of a version.
struct Build<'a> {
    context: &'a Context,
    package: &'a Package,
    release: &'a Release,
    platform: Platform<'a>,
}

impl Build<'_> {
    /// Returns the response to `download`. Clients send no credentials to the addresses in it.
    async fn describe(&self) -> Result<Value> {
        let (name, version) = (self.package.name.as_str(), self.release.version.as_str());
        let (file, Platform { os, arch }) = (self.platform.file_name(name, version), self.platform);
        let mut fields = match self.context.upstream_version(self.package, version) {
            Some(upstream) => {
                Download::read(&upstream, self.release, self.platform)
                    .await?
                    .fields
            }
            None => {
                let missing =
                    || Error::not_found(format!("{name} {version} has no build for {os}_{arch}"));
                self.describe_local(self.release.file(&file).ok_or_else(missing)?)
                    .await?
            }
        };
        let (namespace, provider_type) = name.split_once('/').unwrap_or_default();
        for (field, end) in [
            (ARCHIVE_URL, vec![file.as_str()]),
            (SUMS_URL, vec!["download", os, arch, SUMS]),
            (SIGNATURE_URL, vec!["download", os, arch, SIGNATURE]),
        ] {
            let path = [vec!["providers", namespace, provider_type, version], end].concat();
            fields[field] = without_origin(&self.context.signed_url(&path).await?).into();
        }
        Ok(fields)
    }

    async fn describe_local(&self, file: &ReleaseFile) -> Result<Value> {
        let signer = self.context.signer().await?;
        let fingerprint = signer.fingerprint().to_ascii_uppercase();
        let key_id = &fingerprint[fingerprint.len().saturating_sub(KEY_ID_DIGITS)..];
        let key = json!({"key_id": key_id, "ascii_armor": signer.public_key()?});
        Ok(json!({
            "protocols": from_metadata::<Metadata>(&self.release.metadata).protocols,
            "os": self.platform.os,
            "arch": self.platform.arch,
            "filename": file.name,
            "shasum": file.checksums.sha256,
            "signing_keys": {"gpg_public_keys": [key]},
        }))
    }

    /// Returns the version's checksums or their signature, by the field that has its address.
    async fn checksums(&self, field: &str) -> Result<Vec<u8>> {
        if let Some(upstream) = self
            .context
            .upstream_version(self.package, &self.release.version)
        {
            return Download::read(&upstream, self.release, self.platform)
                .await?
                .linked(field)
                .await;
        }
        let line = |it: &ReleaseFile| format!("{}  {}\n", it.checksums.sha256, it.name);
        let sums = String::from_iter(self.release.files.iter().map(line)).into_bytes();
        if field == SUMS_URL {
            return Ok(sums);
        }
        let mut time = self.context.now();
        time.0 = time.0.saturating_sub(CLOCK_SKEW_MILLIS);
        self.context.signer().await?.sign_binary(&sums[..], time)
    }
}
