//! Form bodies and their CSRF check.

use std::sync::Arc;

use axum::Form;
use axum::body::{Body, Bytes};
use axum::extract::{FromRequest, Request};
use http::StatusCode;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use subtle::ConstantTimeEq;

use crate::error::PageError;
use crate::form::{SNAPSHOT_FIELD, TOKEN_FIELD, edit, submission};
use crate::limits::{FORM_BYTES, SNAPSHOT_BYTES};
use crate::visitor::Visitor;
use frontend_core::AppState;
use frontend_core::request::{BodyError, read_body};

/// Extracts a submitted form of at most `LIMIT` bytes, after checking its CSRF token.
///
/// A repeated field becomes a `Vec`. Browsers omit an unchecked checkbox, so its `bool` needs
/// `#[serde(default)]`. No field contains NUL.
#[derive(Clone, Debug)]
pub struct CsrfForm<T = NoFields, const LIMIT: usize = FORM_BYTES>(pub T);

/// The content of a form that has only a button.
#[derive(Clone, Copy, Debug, Deserialize)]
pub struct NoFields {}

impl<T: DeserializeOwned, const LIMIT: usize> FromRequest<Arc<AppState>> for CsrfForm<T, LIMIT> {
    type Rejection = PageError;

    async fn from_request(request: Request, state: &Arc<AppState>) -> Result<Self, PageError> {
        decode(&read_checked(request, state, LIMIT).await?).map(Self)
    }
}

/// Reads a form's body, checks its CSRF token, records its submission, and merges its edits.
#[boxed::future]
async fn read_checked(
    request: Request,
    state: &AppState,
    limit: usize,
) -> Result<Bytes, PageError> {
    let (parts, body) = request.into_parts();
    let body = match read_body(body, &state.runtime, limit + SNAPSHOT_BYTES).await {
        Ok(body) if size_without_snapshot(&body) <= limit => Ok(body),
        Ok(_) | Err(BodyError::TooLarge { .. }) => Err(BodyError::TooLarge {
            limit: limit as u64,
        }),
        Err(error) => Err(error),
    }?;
    let token = form_urlencoded::parse(&body).find(|(name, _)| name == TOKEN_FIELD);
    let token = token.map(|(_, token)| token).unwrap_or_default();
    let visitor = Visitor::of(&parts.extensions)?;
    visitor.check_csrf_token(&token)?;
    let editing = &visitor.context.editing;
    if editing.is_locked() {
        return Ok(edit::apply(visitor, &body, false).await?.into());
    }
    submission::claim(visitor, &body).await?;
    if !editing.receive(&body)? {
        return Ok(body);
    }
    edit::lock(visitor).await?;
    // What the earlier extractors loaded may predate the save that held the lock.
    Err(editing.restart(body))
}

fn size_without_snapshot(body: &[u8]) -> usize {
    let mut pairs = body.split_inclusive(|byte| *byte == b'&');
    let snapshot = pairs.find(|pair| pair.starts_with(SNAPSHOT_FIELD.as_bytes()));
    body.len() - snapshot.map_or(0, <[u8]>::len)
}

/// Decodes URL-encoded fields.
pub(super) fn decode<T: DeserializeOwned>(fields: &[u8]) -> Result<T, PageError> {
    refuse_nul(fields)?;
    serde_html_form::from_bytes(fields).map_err(invalid)
}

fn refuse_nul(fields: &[u8]) -> Result<(), PageError> {
    if let Some((name, _)) = form_urlencoded::parse(fields).find(|(_, text)| text.contains('\0')) {
        let message = format!("The field \"{name}\" must not contain a NUL character.");
        return Err(PageError::new(StatusCode::UNPROCESSABLE_ENTITY, message));
    }
    Ok(())
}

fn invalid(error: serde_html_form::de::Error) -> PageError {
    let message = format!("The form is incomplete or invalid: {error}.");
    PageError::new(StatusCode::BAD_REQUEST, message)
}

/// Reads a submitted form without checking its CSRF token. Prefer [`CsrfForm`].
pub async fn read_form<T: DeserializeOwned>(
    state: &AppState,
    request: Request,
) -> Result<T, PageError> {
    read_long_form(state, request, FORM_BYTES).await
}

/// Reads a submitted form of up to `limit` bytes.
pub async fn read_long_form<T: DeserializeOwned>(
    state: &AppState,
    request: Request,
    limit: usize,
) -> Result<T, PageError> {
    let (parts, body) = request.into_parts();
    let body = read_body(body, &state.runtime, limit).await?;
    let request = Request::from_parts(parts, Body::from(body));
    let form = Form::<T>::from_request(request, &()).await;
    let malformed = |_| PageError::new(StatusCode::BAD_REQUEST, "The form is incomplete.");
    form.map(|Form(form)| form).map_err(malformed)
}

/// Rejects a form whose CSRF token is not the expected one.
pub fn check_own(expected: Option<&str>, given: &str) -> Result<(), PageError> {
    match expected.is_some_and(|expected| equal(expected, given)) {
        true => Ok(()),
        false => Err(PageError::new(
            StatusCode::FORBIDDEN,
            "The form has expired or was not this page's own. Reload the page and try again.",
        )),
    }
}

/// Compares in constant time.
pub fn equal(expected: &str, given: &str) -> bool {
    expected.as_bytes().ct_eq(given.as_bytes()).into()
}
