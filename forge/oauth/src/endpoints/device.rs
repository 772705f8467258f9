//! The device authorization endpoint, and the encoding of the device flow's responses.

use axum::extract::Request;
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use frontend_core::request::{BaseUrl, Peer};
use http::{HeaderMap, header};
use serde_json::{Value, json};

use crate::endpoints::caller;
use crate::error::ProtocolError;
use crate::limits::{DEVICE_CODE_LIFE, POLL_INTERVAL};
use crate::pages::DEVICE_PATH;
use crate::{OauthModule, github_scope};

/// The encoding of a response. As on GitHub, it is a form unless the client asks for JSON.
#[derive(Clone, Copy)]
pub(super) enum Encoding {
    Form,
    Json,
}

impl Encoding {
    pub(super) fn accepted(headers: &HeaderMap) -> Self {
        let mut accepted = headers
            .get_all(header::ACCEPT)
            .iter()
            .filter_map(|it| it.to_str().ok());
        match accepted.any(|it| it.to_ascii_lowercase().contains("json")) {
            true => Self::Json,
            false => Self::Form,
        }
    }

    pub(super) fn respond(self, result: Result<Value, ProtocolError>) -> Response {
        if matches!(self, Self::Json) {
            return result.map(Json).into_response();
        }
        let (fields, head) = match result {
            Ok(fields) => (fields, Response::default()),
            Err(error) => (error.fields(), error.into_response()),
        };
        let mut form = form_urlencoded::Serializer::new(String::new());
        for (name, value) in fields.as_object().into_iter().flatten() {
            match value {
                Value::String(text) => form.append_pair(name, text),
                other => form.append_pair(name, &other.to_string()),
            };
        }
        let content_type = [(header::CONTENT_TYPE, "application/x-www-form-urlencoded")];
        (
            content_type,
            head.map(|_| axum::body::Body::from(form.finish())),
        )
            .into_response()
    }
}

pub(super) async fn request_code(
    Extension(module): Extension<OauthModule>,
    Extension(base): Extension<BaseUrl>,
    request: Request,
) -> Response {
    let encoding = Encoding::accepted(request.headers());
    encoding.respond(new_codes(&module, &base, request).await)
}

/// There is no `verification_uri_complete`: a link with the code would make phishing easier.
async fn new_codes(
    module: &OauthModule,
    base: &BaseUrl,
    request: Request,
) -> Result<Value, ProtocolError> {
    let peer = Peer::of(request.extensions());
    let (client, parameters) = caller::read(module, request).await?;
    if !client.may_use_device_flow() {
        let message = "the device flow needs a confidential or built-in client";
        return Err(ProtocolError::new("unauthorized_client", message));
    }
    let scope = github_scope::parse(parameters.get("scope").unwrap_or_default())?;
    let codes = module.new_device_request(&client, &scope, peer).await?;
    Ok(json!({
        "device_code": codes.device_code,
        "user_code": codes.user_code,
        "verification_uri": format!("{}{DEVICE_PATH}", base.as_str()),
        "expires_in": DEVICE_CODE_LIFE.as_secs(),
        "interval": POLL_INTERVAL.as_secs(),
    }))
}
