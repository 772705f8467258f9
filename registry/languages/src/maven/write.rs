//! Deploying: a client uploads each file, its checksums, and then its own metadata.

use axum::response::{IntoResponse, Response};
use http::StatusCode;
use registry_common::parse::{self, MAX_MANIFEST_BYTES, to_metadata};
use registry_protocol::{
    Checksums, Context, Error, OrInvalid, Publication, PublishedFile, Result, Upload,
};

use super::layout::{ALGORITHMS, Algorithm, FilePath};
use super::metadata::{VersionMetadata, outranked_build};
use super::{builds, pom, read};

/// The largest checksum file. It may also hold a file name.
const MAX_CHECKSUM_BYTES: usize = 4096;

/// The extensions of the archives that are checked.
const JAVA_ARCHIVES: [&str; 4] = [".jar", ".war", ".ear", ".aar"];

/// Stores a file. Sending the same content again succeeds, so a failed deployment can be repeated.
pub(super) async fn file(context: &Context, path: FilePath) -> Result<Response> {
    context.writable_package(&path.name()).await?;
    let is_pom = path.main_extension() == Some("pom");
    let upload = context
        .upload_at_most(if is_pom { MAX_MANIFEST_BYTES } else { u64::MAX })
        .await?;
    let mut announced = Checksums::default();
    for algorithm in ALGORITHMS {
        *(algorithm.field)(&mut announced) = context
            .header(algorithm.header)
            .unwrap_or_default()
            .to_owned();
    }
    upload.verify(&announced)?;
    let (checksums, described) = (upload.checksums(), path.clone());
    let publication = context
        .blocking(move || describe(&described, upload))
        .await?;
    match context.publish(publication).await {
        Ok(()) => Ok(StatusCode::CREATED.into_response()),
        Err(error)
            if error.status == StatusCode::CONFLICT
                && stored(context, &path).await? == Some(checksums) =>
        {
            Ok(StatusCode::OK.into_response())
        }
        Err(error) => Err(error),
    }
}

/// Deletes a file of a snapshot's build.
pub(super) async fn delete(context: &Context, path: FilePath) -> Result<Response> {
    let name = path.name();
    context
        .delete_files(&name, &path.version, &[path.file])
        .await?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// Checks a file and returns its publication.
fn describe(path: &FilePath, upload: Upload) -> Result<Publication> {
    let mut file = PublishedFile {
        replaces: path.is_mutable(),
        ..PublishedFile::new(&path.file, upload)
    };
    let mut publication = Publication {
        name: path.name(),
        version: path.version.clone(),
        extends: true,
        ..Publication::default()
    };
    if path.main_extension() == Some("pom") {
        let mut bytes = Vec::new();
        std::io::copy(&mut file.upload.reader(), &mut bytes).map_err(Error::internal)?;
        let pom = pom::parse(&bytes, path)?;
        publication.metadata = to_metadata(&VersionMetadata {
            packaging: pom.packaging,
            ..VersionMetadata::default()
        })?;
        (publication.details, publication.dependencies) = (Some(pom.details), pom.dependencies);
    } else if JAVA_ARCHIVES
        .iter()
        .any(|extension| path.file.ends_with(extension))
        && let Some(plugin) = pom::check_jar(file.upload.reader(), file.upload.size())?
        && path.main_extension() == Some("jar")
    {
        file.metadata = to_metadata(&plugin)?;
    }
    publication.files.push(file);
    Ok(publication)
}

/// Returns the hashes of a stored file, if the viewer may write its package.
async fn stored(context: &Context, path: &FilePath) -> Result<Option<Checksums>> {
    let package = context
        .writable_package(&path.name())
        .await?
        .filter(|it| it.name == path.name());
    Ok(package.and_then(|it| {
        Some(
            it.release(&path.version)?
                .file(&path.file)?
                .checksums
                .clone(),
        )
    }))
}

/// Compares a checksum file with the stored file. It is not kept, since checksums are computed.
pub(super) async fn checksum(
    context: &Context,
    path: &FilePath,
    algorithm: Algorithm,
) -> Result<Response> {
    let missing = || Error::not_found(format!("upload {} before its checksum", path.file));
    let actual = stored(context, path).await?.ok_or_else(missing)?;
    let text = parse::decode(
        "the checksum file",
        &context.body(MAX_CHECKSUM_BYTES).await?,
    )?;
    // `sha1sum` writes the file's name after the hash, and `openssl` before it.
    let length = algorithm.of(&actual).len();
    let hash = text
        .split_whitespace()
        .find(|word| word.len() == length && hex::decode(word).is_ok());
    let mut announced = Checksums::default();
    *(algorithm.field)(&mut announced) = hash
        .or_invalid(&format!(
            "the checksum file has no hash of {length} hexadecimal digits"
        ))?
        .to_owned();
    actual.verify(&announced).map_err(Error::invalid)?;
    Ok(StatusCode::OK.into_response())
}

/// Takes a snapshot's metadata from the source of an import, and makes the build that it names the newest.
pub(super) async fn served_build(context: &Context, path: &FilePath) -> Result<Response> {
    let package = context.writable_package(&path.name()).await?;
    let bytes = context.body(MAX_MANIFEST_BYTES as usize).await?;
    let snapshot = path.clone();
    let find = move || {
        let release = package
            .as_ref()
            .and_then(|it| it.release(&snapshot.version));
        Ok(release.and_then(|it| outranked_build(&snapshot, it, &bytes)))
    };
    if let Some(build) = context.blocking(find).await? {
        let name = format!("{}-{build}.{}", path.artifact, builds::SERVED);
        let marker = PublishedFile {
            replaces: true,
            ..PublishedFile::new(name, Upload::from_bytes(build))
        };
        let publication = Publication {
            name: path.name(),
            version: path.version.clone(),
            extends: true,
            files: vec![marker],
            ..Publication::default()
        };
        context.publish(publication).await?;
    }
    Ok(StatusCode::OK.into_response())
}

/// Accepts a client's `maven-metadata.xml`, or its checksum, from a viewer who may write the artifact
/// or a plugin of the group. The server computes its own metadata instead.
pub(super) async fn metadata(
    context: &Context,
    artifact: Option<String>,
    group: Option<String>,
) -> Result<Response> {
    context.user_name()?;
    let mut outcome = match artifact {
        Some(name) => context.writable_package(&name).await.map(drop),
        None => Err(Error::forbidden("you may write no plugin of this group")),
    };
    if let Some(group) = group.filter(|_| outcome.is_err()) {
        for plugin in read::local_plugins(context, &group).await? {
            if context
                .writable_package(&format!("{group}:{}", plugin.artifact))
                .await
                .is_ok()
            {
                outcome = Ok(());
                break;
            }
        }
    }
    outcome?;
    context.body(MAX_MANIFEST_BYTES as usize).await?;
    Ok(StatusCode::OK.into_response())
}
