//! What people signed when they pushed. A route of ours: Gitea has none.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{Path, State};
use axum::response::Response;
use domain::{Action, PushCertificate, Viewer};
use serde::Serialize;

use frontend_core::AppState;
use frontend_core::api::paging::Paging;
use frontend_core::api::{ApiError, lookup};
use frontend_core::time::rfc3339;

#[derive(Debug, Serialize)]
struct Certificate {
    /// The write, as the push's events name it.
    id: String,
    created_at: String,
    /// Whether the push is known to have happened.
    confirmed: bool,
    pusher: String,
    /// The account whose SSH key signed, if it was known.
    signer: Option<String>,
    /// Of that SSH key; absent for signatures of other kinds, which were not checked.
    key_fingerprint: Option<String>,
    certificate: String,
}

impl Certificate {
    fn of(kept: PushCertificate) -> Self {
        let known = |text: String| Some(text).filter(|text| !text.is_empty());
        Self {
            id: kept.request.to_string(),
            created_at: rfc3339(kept.created),
            confirmed: kept.is_confirmed,
            pusher: kept.pusher,
            signer: known(kept.signer),
            key_fingerprint: known(kept.fingerprint),
            certificate: kept.text,
        }
    }
}

/// `GET /repos/{owner}/{name}/push_certificates`, the newest first. For those who may push: it
/// names commits that are in no branch any more.
pub(super) async fn list(
    State(state): State<Arc<AppState>>,
    Extension(viewer): Extension<Viewer>,
    Path((owner, name)): Path<(String, String)>,
    paging: Paging,
) -> Result<Response, ApiError> {
    let row = lookup::repository(&state, &viewer, Action::Write, &owner, &name).await?;
    let certificates = &state.forge.push_certificates;
    let page = certificates.list(row.key, paging.slice()).await?;
    let items: Vec<_> = page.items.into_iter().map(Certificate::of).collect();
    Ok(paging.answer(&items, page.total))
}
