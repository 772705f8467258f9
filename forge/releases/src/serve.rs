//! Sending the content of an asset.

use axum::body::Body;
use axum::response::Response;
use domain::Viewer;
use frontend_core::AppState;
use frontend_core::admission::{Cost, Tenant};
use frontend_core::api::ApiError;
use frontend_core::request::{Peer, encode_path, set_file_policies};
use http::request::Parts;
use http::{HeaderValue, Method, header};
use platform_blobs::ByteRange;

use crate::asset::Asset;
use crate::store::ReleaseStore;

impl ReleaseStore {
    /// Responds with an asset's content, and counts the download.
    #[boxed::future]
    pub async fn serve(
        &self,
        state: &AppState,
        asset: &Asset,
        parts: &Parts,
    ) -> Result<Response, ApiError> {
        let viewer = parts.extensions.get().unwrap_or(&Viewer::Anonymous);
        let tenant = Tenant::of(viewer, Peer::of(&parts.extensions));
        let permit = state
            .fetches
            .enter(tenant, Cost::of_fetch(Some(asset.size)))
            .await?;
        let blob = asset.blob()?;
        let mut response = self
            .blobs
            .serve(&blob, &parts.method, &parts.headers)
            .await?;
        let is_resumed = matches!(ByteRange::of(&parts.headers, asset.size), ByteRange::Partial(range) if range.start > 0);
        if parts.method == Method::GET && response.status().is_success() && !is_resumed {
            let (downloads, id) = (self.downloads.clone(), asset.id);
            platform_db::scope::defer(Box::new(move || downloads.add(id, 1)));
        }
        set_file_policies(response.headers_mut());
        if let Ok(value) = HeaderValue::try_from(disposition(&asset.name)) {
            response
                .headers_mut()
                .insert(header::CONTENT_DISPOSITION, value);
        }
        Ok(response.map(|body| permit.hold_while_streaming(&state.runtime, Body::new(body))))
    }
}

/// Formats `Content-Disposition` with an ASCII name for old clients and the real one (RFC 6266).
fn disposition(name: &str) -> String {
    let is_plain = |c: char| c == ' ' || (c.is_ascii_graphic() && !matches!(c, '"' | '%' | ';'));
    let plain = name.replace(|c| !is_plain(c), "_");
    format!(
        "attachment; filename=\"{plain}\"; filename*=UTF-8''{}",
        encode_path(name)
    )
}
