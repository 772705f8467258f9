//! Form bodies and their CSRF check.

use axum::Form;
use axum::body::Body;
use axum::extract::{FromRequest, Request};
use http::StatusCode;
use serde::de::DeserializeOwned;
use subtle::ConstantTimeEq;

use crate::error::PageError;
use crate::limits::FORM_BYTES;
use frontend_core::AppState;
use frontend_core::request::read_body;

/// Reads a submitted form.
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
            "The form was not this page's own.",
        )),
    }
}

/// Compares in constant time.
pub fn equal(expected: &str, given: &str) -> bool {
    expected.as_bytes().ct_eq(given.as_bytes()).into()
}
