//! The certificates of signed pushes. Gitea has no such route.

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::paging::{PageQuery, Paging};
use frontend_core::permission::{Administer, Repo};
use frontend_core::time::rfc3339;
use serde::Serialize;
use utoipa::ToSchema;

/// The certificate of a signed push.
#[derive(Debug, Serialize, ToSchema)]
struct PushCertificate {
    /// The id of the write, as in the push's events.
    id: String,
    created_at: String,
    /// Whether the push is known to have happened.
    confirmed: bool,
    pusher: String,
    /// The account whose key signed, if it was known.
    signer: Option<String>,
    /// The fingerprint of the SSH key, or of the pusher's GPG key. Null if the signature is not verified.
    key_fingerprint: Option<String>,
    certificate: String,
}

impl PushCertificate {
    fn new(stored: domain::PushCertificate) -> Self {
        let non_empty = |text: String| Some(text).filter(|text| !text.is_empty());
        Self {
            id: stored.request.to_string(),
            created_at: rfc3339(stored.created),
            confirmed: stored.is_confirmed,
            pusher: stored.pusher,
            signer: non_empty(stored.signer),
            key_fingerprint: non_empty(stored.fingerprint),
            certificate: stored.text,
        }
    }
}

/// Lists push certificates, newest first.
///
/// Needs admin permission, because certificates name commits that may no longer be on any branch.
#[utoipa::path(
    get,
    path = "/repos/{owner}/{repo}/push_certificates",
    tag = "repository",
    operation_id = "repoListPushCertificates",
    params(PageQuery),
    responses((status = 200, body = [PushCertificate])),
)]
pub(super) async fn list(
    State(state): State<Arc<AppState>>,
    paging: Paging,
    repo: Repo<Administer>,
) -> Result<Response, ApiError> {
    let certificates = &state.forge.push_certificates;
    let page = certificates.list(repo.key, paging.slice()).await?;
    let items: Vec<_> = page.items.into_iter().map(PushCertificate::new).collect();
    Ok(paging.respond(&items, page.total))
}
