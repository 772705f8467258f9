//! The licence of an upstream's crate, which only its manifest has.

use async_trait::async_trait;
use registry_common::parse::{self, Links};
use registry_protocol::{Inspector, OrInvalid, RequestedVersion, Result, Upload};

#[async_trait]
impl Inspector for super::Cargo {
    fn ecosystem(&self) -> &'static str {
        "crates.io"
    }

    async fn licenses(&self, version: &RequestedVersion<'_>) -> Result<Vec<String>> {
        version.inspect(version.file(""), licenses).await
    }
}

fn licenses(archive: &Upload) -> Result<Vec<String>> {
    let is_manifest = |path: &str| path.split_once('/').is_some_and(|it| it.1 == "Cargo.toml");
    let limit = parse::unpack_limit(archive.size());
    let files = parse::read_tar(archive.reader(), limit, Links::Inside, is_manifest)?;
    let text = parse::decode(
        "Cargo.toml",
        &files.into_values().next().unwrap_or_default(),
    )?;
    let manifest: toml::Table = toml::from_str(&text).or_invalid("Cargo.toml is invalid")?;
    let license = (manifest.get("package")).and_then(|it| it.get("license")?.as_str());
    Ok(Vec::from_iter(license.map(str::to_owned)))
}
