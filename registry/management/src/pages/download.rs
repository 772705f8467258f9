//! Downloading a file from a package's page, with a session or an access token.

use axum::body::Body;
use axum::extract::Request;
use axum::response::Response;
use domain::Viewer;
use domain::accounts::Owner;
use frontend_core::admission::{Cost, Tenant};
use frontend_core::api::ApiError;
use frontend_core::permission::{authenticate_download, path_parameters};
use frontend_core::request::{Peer, set_file_policies};
use http::{HeaderValue, Method, StatusCode, header};
use registry_core::pages::version_path;
use registry_core::{Download, Package, RegistryError};
use registry_protocol::encode_segment;
use serde::Deserialize;

use crate::packages::Packages;

#[derive(Deserialize)]
struct FilePath {
    owner: String,
    #[serde(rename = "type")]
    package_type: String,
    name: String,
    version: String,
    file: String,
}

/// Returns the path at which a file is downloaded.
pub(crate) fn download_path(owner: &Owner, package: &Package, version: &str, file: &str) -> String {
    format!(
        "{}/download/{}",
        version_path(owner, package, version),
        encode_segment(file)
    )
}

async fn find(packages: &Packages, path: &FilePath) -> Result<Download, RegistryError> {
    let key = packages.key(&path.owner, &path.package_type, &path.name)?;
    let found = packages
        .registry()
        .find_download(&key, &path.version, &path.file)
        .await?;
    let found = found.ok_or(RegistryError::PackageNotFound)?;
    packages.registry().read(&packages.viewer, found).await
}

/// `GET /{owner}/-/packages/{type}/{name}/{version}/download/{file}`.
pub(super) async fn download(
    mut packages: Packages,
    request: Request,
) -> Result<Response, ApiError> {
    let (mut parts, _) = request.into_parts();
    let path: FilePath = path_parameters(&mut parts).await?;
    let mut found = find(&packages, &path).await;
    if found.is_err() && authenticate_download(&mut parts, &packages.registry().state).await? {
        packages.viewer = parts.extensions.get().cloned().unwrap_or(Viewer::Anonymous);
        found = find(&packages, &path).await;
    }
    let (download, state) = (found?, &packages.registry().state);
    let (blob, tenant) = (
        download.blob(),
        Tenant::of(&packages.viewer, Peer::of(&parts.extensions)),
    );
    let key = packages.key(&path.owner, &path.package_type, &path.name)?;
    let refusals = packages
        .registry()
        .refusals(&key, &[&download.version])
        .await?;
    if let Some(reason) = refusals.into_values().next() {
        return Err(ApiError::new(StatusCode::FORBIDDEN, reason));
    }
    let permit = state
        .fetches
        .enter(tenant, Cost::of_fetch(Some(blob.size)))
        .await?;
    let mut response = state
        .forge
        .blobs
        .serve(&blob, &parts.method, &parts.headers)
        .await?;
    packages.registry().note_file_use(&download);
    if parts.method == Method::GET && response.status() == StatusCode::OK {
        packages.registry().count_download(&download);
    }
    set_file_policies(response.headers_mut());
    let name = encode_segment(path.file.rsplit('/').next().unwrap_or_default()).replace('@', "%40");
    if let Ok(value) = HeaderValue::try_from(format!("attachment; filename*=UTF-8''{name}")) {
        response
            .headers_mut()
            .insert(header::CONTENT_DISPOSITION, value);
    }
    Ok(response.map(|body| permit.hold_while_streaming(&state.runtime, Body::new(body))))
}
