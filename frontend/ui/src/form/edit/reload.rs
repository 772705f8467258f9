//! Gets the stored values of a form by rendering its page again, with the user's own permissions.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::Request;
use axum::response::Response;
use frontend_core::auth::Session;
use frontend_core::request::{Peer, RequestId, Scheme};
use http::{HeaderMap, StatusCode, header};
use tower::ServiceExt;

use super::snapshot::Snapshot;
use super::{FormId, StoredForm, malformed};
use crate::error::PageError;
use crate::redirect::local_path;
use crate::visitor::Visitor;

/// A page redirects after its owner or its repository was renamed.
const REDIRECTS: usize = 2;

/// The parts of a submission that the request for its page repeats.
#[derive(Debug)]
pub(super) struct Origin {
    headers: HeaderMap,
    peer: Peer,
    scheme: Option<Scheme>,
    id: Option<RequestId>,
}

impl Origin {
    pub(super) fn of(request: &Request) -> Self {
        Self {
            headers: request.headers().clone(),
            peer: Peer::of(request.extensions()),
            scheme: request.extensions().get().copied(),
            id: request.extensions().get().copied(),
        }
    }
}

/// Returns the submitted form as its page shows it now.
#[boxed::future]
pub(super) async fn reload(
    visitor: &Visitor,
    snapshot: &Snapshot,
) -> Result<StoredForm, PageError> {
    let mut page = snapshot.page.clone();
    for _ in 0..=REDIRECTS {
        let id = FormId::new(visitor.path(), &snapshot.subject);
        let (response, form) = render(visitor, &page, id).await?;
        if let Some(form) = form {
            return Ok(form);
        }
        let status = response.status();
        if status.is_server_error() || status == StatusCode::TOO_MANY_REQUESTS {
            let message =
                "Nothing was saved, because the current values could not be read. Try again.";
            return Err(PageError::new(status, message));
        }
        let Some(Ok(target)) = response
            .headers()
            .get(header::LOCATION)
            .map(|it| it.to_str())
        else {
            break;
        };
        target
            .trim_start_matches(visitor.base().as_str())
            .clone_into(&mut page);
    }
    let message = "Nothing was saved. What this form edits was moved or removed, or you may no longer change it.";
    Err(PageError::new(StatusCode::CONFLICT, message))
}

async fn render(
    visitor: &Visitor,
    page: &str,
    id: FormId,
) -> Result<(Response, Option<StoredForm>), PageError> {
    let site = &visitor.context.site;
    let origin = visitor
        .context
        .editing
        .origin
        .as_ref()
        .ok_or_else(malformed)?;
    // The account itself may have changed while this request waited for the lock.
    let session = Session::of(&site.state, &origin.headers, origin.peer).await?;
    let mut request = Request::new(Body::empty());
    *request.uri_mut() = local_path(page)
        .and_then(|it| it.parse().ok())
        .ok_or_else(malformed)?;
    request.headers_mut().clone_from(&origin.headers);
    let mut reader = Visitor::anonymous(Arc::clone(site), visitor.base().clone(), &request);
    reader.form_token = session.form_token();
    reader.viewer = session.viewer;
    let editing = Arc::clone(&reader.context.editing);
    editing.state().wanted = Some(id);
    let extensions = request.extensions_mut();
    if let Some(scheme) = origin.scheme {
        extensions.insert(scheme);
    }
    if let Some(id) = origin.id {
        extensions.insert(id);
    }
    extensions.insert(origin.peer);
    extensions.insert(visitor.base().clone());
    extensions.insert(reader.viewer.clone());
    extensions.insert(reader);
    let Ok(response) = site.router().oneshot(request).await;
    let form = editing.state().found.take();
    Ok((response, form))
}
