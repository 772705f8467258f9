//! Pushing packages and symbol packages.

use std::collections::BTreeMap;

use axum::response::{IntoResponse, Response};
use http::StatusCode;
use percent_encoding::percent_decode_str;
use registry_common::parse::{self, Files, read_zip, to_metadata, unpack_limit};
use registry_protocol::{Context, Error, OrInvalid, Publication, PublishedFile, Result, Upload};

use super::manifest::{Nuspec, parse_nuspec};
use super::{find_release, names};

const SYMBOLS_TYPE: &str = "SymbolsPackage";

/// Receives the first file of a form, or else the whole body.
async fn receive(context: &Context) -> Result<Upload> {
    if !context.is_multipart() {
        return context.upload().await;
    }
    let part = context.multipart().await?.files.into_iter().next();
    Ok(part.or_invalid("the form has no file")?.upload)
}

/// Returns a path as NuGet compares it: archives percent-encode it, and case does not matter.
fn path_key(path: &str) -> String {
    percent_decode_str(path)
        .decode_utf8_lossy()
        .replace('\\', "/")
        .to_lowercase()
}

/// Checks an archive and returns the files whose [`path_key`] is wanted.
fn read(upload: &Upload, wanted: impl Fn(&str) -> bool) -> Result<Files> {
    let mut escaping = None;
    let files = read_zip(upload.reader(), unpack_limit(upload.size()), |path| {
        let key = path_key(path);
        if key.starts_with('/') || key.split('/').any(|part| part == "..") {
            escaping = Some(path.to_owned());
        }
        wanted(&key)
    })?;
    escaping.map_or(Ok(files), |path| {
        Err(Error::invalid(format!(
            "the archive's path {path:?} leaves its directory"
        )))
    })
}

fn read_nuspec(upload: &Upload) -> Result<(Nuspec, Vec<u8>)> {
    let mut found = read(upload, |path| {
        path.ends_with(".nuspec") && !path.contains('/')
    })?
    .into_values();
    match (found.next(), found.next()) {
        (Some(bytes), None) => Ok((parse_nuspec(&bytes)?, bytes)),
        _ => Err(Error::invalid(
            "the package must have exactly one .nuspec file in its root",
        )),
    }
}

fn describe_package(upload: Upload) -> Result<Publication> {
    let (
        Nuspec {
            id,
            version,
            manifest,
            mut details,
            readme,
        },
        bytes,
    ) = read_nuspec(&upload)?;
    if manifest.has_type(SYMBOLS_TYPE) {
        return Err(Error::invalid(
            "this is a symbol package; push it to /symbolpackage",
        ));
    }
    if !readme.is_empty() {
        let readme = path_key(&readme);
        let found = read(&upload, |path| {
            path == readme.trim_start_matches("./").trim_start_matches('/')
        })?;
        let text = found
            .values()
            .next()
            .and_then(|bytes| parse::decode("the README", bytes).ok());
        (details.readme, details.readme_is_markdown) = (text.unwrap_or_default(), true);
    }
    Ok(Publication {
        files: vec![
            PublishedFile::new(names::package_file(&id, &version), upload),
            PublishedFile::new(names::manifest_file(&id), Upload::from_bytes(bytes)),
        ],
        name: id,
        version_key: version.to_lowercase(),
        version,
        metadata: to_metadata(&manifest)?,
        details: Some(details),
        dependencies: manifest.dependencies(),
        ..Publication::default()
    })
}

/// Receives and checks a `.nupkg`.
pub(super) async fn receive_package(context: &Context) -> Result<Publication> {
    let upload = receive(context).await?;
    context.blocking(|| describe_package(upload)).await
}

/// Publishes a `.nupkg`.
pub(super) async fn package(context: &Context) -> Result<Response> {
    context.publish(receive_package(context).await?).await?;
    Ok(StatusCode::CREATED.into_response())
}

/// Returns the GUID of a portable PDB, which starts the `#Pdb` stream of its ECMA-335 metadata.
fn pdb_guid(pdb: &[u8]) -> Option<String> {
    let number = |at: usize| Some(u32::from_le_bytes(*pdb.get(at..)?.first_chunk()?) as usize);
    // The version string is followed by 16 bits of flags, the number of streams, and their headers.
    let flags = number(12)
        .filter(|_| pdb.starts_with(b"BSJB"))?
        .checked_add(16)?;
    let (streams, mut header) = (number(flags)? >> 16, flags + 4);
    for _ in 0..streams {
        let name = pdb.get(header + 8..)?.split(|byte| *byte == 0).next()?;
        if name == b"#Pdb" {
            let mut guid: [u8; 16] = *pdb.get(number(header)?..)?.first_chunk()?;
            for little_endian in [0..4, 4..6, 6..8] {
                guid[little_endian].reverse();
            }
            return Some(hex::encode(guid));
        }
        header += 8 + (name.len() + 1).next_multiple_of(4);
    }
    None
}

fn describe_symbols(upload: Upload) -> Result<Publication> {
    let (
        Nuspec {
            id,
            version,
            manifest,
            ..
        },
        _,
    ) = read_nuspec(&upload)?;
    if !manifest.has_type(SYMBOLS_TYPE) {
        return Err(Error::invalid(format!(
            "a symbol package must have the package type {SYMBOLS_TYPE}"
        )));
    }
    let mut files = BTreeMap::new();
    for (path, pdb) in read(&upload, |path| path.ends_with(".pdb"))? {
        let guid = pdb_guid(&pdb).or_invalid(&format!("{path} is not a portable PDB"))?;
        let name = names::symbol_file(
            &guid,
            path_key(&path).rsplit('/').next().unwrap_or_default(),
        );
        files.insert(name, Upload::from_bytes(pdb));
    }
    if files.is_empty() {
        return Err(Error::invalid("the symbol package has no .pdb file"));
    }
    files.insert(format!("{id}.{version}.snupkg").to_lowercase(), upload);
    Ok(Publication {
        name: id,
        version_key: version.to_lowercase(),
        version,
        extends: true,
        files: files
            .into_iter()
            .map(|(name, upload)| PublishedFile::new(name, upload))
            .collect(),
        ..Publication::default()
    })
}

/// Adds a `.snupkg` and its PDBs to a published version.
pub(super) async fn symbols(context: &Context) -> Result<Response> {
    let upload = receive(context).await?;
    let publication = context.blocking(|| describe_symbols(upload)).await?;
    let Publication { name, version, .. } = &publication;
    let package = context.writable_package(name).await?;
    if package.is_none_or(|package| find_release(&package, version).is_err()) {
        return Err(Error::not_found(format!(
            "push {name} {version} before its symbols"
        )));
    }
    context.publish(publication).await?;
    Ok(StatusCode::CREATED.into_response())
}
