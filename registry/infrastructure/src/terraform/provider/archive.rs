//! Publishing and serving the archive of one platform.

use axum::response::Response;
use registry_common::parse;
use registry_protocol::{
    Context, Details, Error, OrInvalid, Package, Publication, PublishedFile, Release, Result,
    Upload,
};

use super::upstream::Download;
use super::{Metadata, Platform, program};
use crate::terraform::module::parse_version;

const README: &str = "README.md";

/// The most plugin protocols of a version.
const MAX_PROTOCOLS: usize = 8;

pub(super) async fn publish(
    context: &Context,
    name: &str,
    version: &str,
    file_name: &str,
) -> Result<()> {
    let existing = context.writable_package(name).await?;
    let (version, program) = (parse_version(version)?.to_string(), program(name));
    if Platform::of_file(file_name).is_none_or(|it| it.file_name(name, &version) != file_name) {
        return Err(Error::invalid(format!(
            "the file name {file_name:?} is invalid: use {program}_{version}_OS_ARCH.zip; the \
             registry writes and signs the checksums itself"
        )));
    }
    // Clients cannot choose between versions that differ only in their build metadata.
    let mut others = existing
        .iter()
        .flat_map(|it| &it.releases)
        .map(|it| &it.version);
    if let Some(other) =
        others.find(|it| **it != version && it.split('+').next() == version.split('+').next())
    {
        return Err(Error::conflict(format!("version {other} already exists")));
    }
    let metadata = context
        .query("protocols")
        .map(|it| metadata(&it))
        .transpose()?;
    let upload = context.upload().await?;
    let file = PublishedFile::new(file_name, upload.clone());
    let publication = Publication {
        name: name.to_owned(),
        version,
        extends: true,
        metadata: metadata.unwrap_or_default(),
        details: context.blocking(move || read(&program, &upload)).await?,
        files: vec![file],
        ..Publication::default()
    };
    context.publish(publication).await
}

fn metadata(protocols: &str) -> Result<String> {
    let normalize = |text: &str| {
        let (major, minor) = text.split_once('.').unwrap_or((text, "0"));
        Some(format!(
            "{}.{}",
            major.parse::<u8>().ok()?,
            minor.parse::<u8>().ok()?
        ))
    };
    let protocols: Option<Vec<_>> = protocols
        .splitn(MAX_PROTOCOLS, ',')
        .map(normalize)
        .collect();
    parse::to_metadata(&Metadata {
        protocols: protocols.or_invalid("the protocols are invalid: use a list like 5.0,6.0")?,
        ..Metadata::default()
    })
}

/// Checks that clients find the executable, and returns the README.
fn read(program: &str, upload: &Upload) -> Result<Option<Details>> {
    let mut has_program = false;
    let visit = |path: &str| {
        let rest = path.strip_prefix(program).filter(|it| !it.contains('/'));
        has_program |= rest.is_some_and(|it| it.is_empty() || it.starts_with(['_', '.']));
        path == README
    };
    let files = parse::read_zip(upload.reader(), parse::unpack_limit(upload.size()), visit)?;
    if !has_program {
        return Err(Error::invalid(format!(
            "the archive has no executable {program} at its top level"
        )));
    }
    let readme = files
        .get(README)
        .and_then(|it| parse::decode(README, it).ok());
    Ok(readme.map(|readme| Details {
        readme,
        readme_is_markdown: true,
        ..Details::default()
    }))
}

pub(super) fn release<'a>(package: &'a Package, version: &str) -> Result<&'a Release> {
    let missing = || Error::not_found(format!("{} has no version {version}", package.name));
    package.release(version).ok_or_else(missing)
}

pub(super) async fn serve(
    context: &Context,
    name: &str,
    version: &str,
    file_name: &str,
) -> Result<Response> {
    let package = context.package(name).await?;
    let release = release(&package, version)?;
    let missing = || Error::not_found(format!("{name} has no file {file_name}"));
    let Some(upstream) = context.upstream_version(&package, version) else {
        return context
            .download(&package, release.file(file_name).ok_or_else(missing)?)
            .await;
    };
    let platform =
        Platform::of_file(file_name).filter(|it| it.file_name(name, version) == file_name);
    let download = Download::read(&upstream, release, platform.ok_or_else(missing)?).await?;
    let file = download.archive(file_name)?;
    context.download_signed(&package, version, &file).await
}
