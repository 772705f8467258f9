//! Uploading, downloading and deleting files.

use axum::response::{IntoResponse, Redirect, Response};
use http::{HeaderValue, StatusCode};
use registry_common::distro;
use registry_protocol::{Checksums, Context, Error, Freshness, Publication, PublishedFile, Result};

use super::listing;
use super::path::{self, FilePath};

const SHA256: &str = "x-checksum-sha256";
const SHA1: &str = "x-checksum-sha1";
const MD5: &str = "x-checksum-md5";

pub(super) async fn handle(context: &Context) -> Result<Response> {
    let segments = context.path();
    match (context.method(), context.has_trailing_slash()) {
        ("GET", true) => Box::pin(listing::serve(context, &segments)).await,
        ("GET", false) if segments.is_empty() => {
            Ok(Redirect::temporary(&format!("{}/", context.site().url)).into_response())
        }
        ("GET", false) => download(context, FilePath::parse(&segments)?).await,
        ("PUT", false) => upload(context, FilePath::parse(&segments)?).await,
        ("PUT", true) => Err(Error::invalid(
            "the path ends with a slash; add the file's name",
        )),
        ("DELETE", _) => delete(context, &segments).await,
        _ => Err(context.unknown_route()),
    }
}

async fn download(context: &Context, path: FilePath<'_>) -> Result<Response> {
    // Any file can be replaced, here or upstream.
    let freshness = Freshness::Revalidate;
    let local = context.local_package(&path.name).await?;
    let stored = local
        .as_ref()
        .and_then(|package| Some((package, package.release(path.version)?.file(path.file)?)));
    let Some((package, file)) = stored else {
        let (package, file) = context
            .find_upstream_file(&path.name, path.file, freshness, false)
            .await?;
        return context.serve_file(&package, &file, freshness).await;
    };
    let sums = &file.checksums;
    let mut response = context
        .download_tagged(package, (file, &sums.sha256), freshness)
        .await?;
    for (name, hash) in [(SHA256, &sums.sha256), (SHA1, &sums.sha1), (MD5, &sums.md5)] {
        response
            .headers_mut()
            .insert(name, HeaderValue::from_str(hash).map_err(Error::internal)?);
    }
    Ok(response)
}

async fn upload(context: &Context, path: FilePath<'_>) -> Result<Response> {
    context.check_write(&path.name).await?;
    let replaces = match context.query("overwrite").as_deref() {
        None | Some("false") => false,
        Some("true") => true,
        Some(_) => return Err(Error::invalid("overwrite must be true or false")),
    };
    let upload = match context.is_multipart() {
        true => distro::single(distro::receive(context).await?)?,
        false => context.upload_opaque(&path.name).await?,
    };
    let announced = |name: &str| context.header(name).unwrap_or_default().to_owned();
    upload.verify(&Checksums {
        sha256: announced(SHA256),
        sha512: announced("x-checksum-sha512"),
        sha1: announced(SHA1),
        md5: announced(MD5),
    })?;
    context
        .rename_deleted_version(&path.name, path.version)
        .await?;
    let publication = Publication {
        name: path.name,
        version: path.version.to_owned(),
        extends: true,
        files: vec![PublishedFile {
            replaces,
            ..PublishedFile::new(path.file, upload)
        }],
        ..Publication::default()
    };
    context.publish(publication).await?;
    Ok(StatusCode::CREATED.into_response())
}

/// Deletes a file or a version. Only Gitea's `NAME/VERSION` names a version without a trailing slash.
async fn delete(context: &Context, segments: &[&str]) -> Result<Response> {
    let path = FilePath::parse(segments)?;
    let mut is_version = context.has_trailing_slash();
    if !is_version && segments.len() == 2 {
        let package = context.writable_package(&path.name).await?;
        let release = package.as_ref().and_then(|it| it.release(path.version));
        is_version = release.and_then(|it| it.file(path.file)).is_none();
    }
    if is_version && let Some((name, version)) = path::version_of(segments)? {
        context.delete_version(&name, version).await?;
    } else {
        context
            .delete_files(&path.name, path.version, &[path.file.to_owned()])
            .await?;
    }
    Ok(StatusCode::NO_CONTENT.into_response())
}
