//! The parameters of a client's request, and its authentication.

use axum::extract::Request;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use frontend_core::request::read_body;
use http::{HeaderMap, header};
use percent_encoding::percent_decode_str;

use crate::OauthModule;
use crate::client::Client;
use crate::error::ProtocolError;
use crate::limits::BODY_BYTES;
use crate::parameters::Parameters;

/// Reads a request's body, and returns it with the client that it authenticates.
pub(super) async fn read(
    module: &OauthModule,
    request: Request,
) -> Result<(Client, Parameters), ProtocolError> {
    let (parts, body) = request.into_parts();
    let body = read_body(body, &module.state.runtime, BODY_BYTES).await?;
    let content_type = parts.headers.get(header::CONTENT_TYPE);
    let content_type = content_type.map(|value| value.as_bytes().to_ascii_lowercase());
    let parameters = match content_type.is_some_and(|it| it.starts_with(b"application/json")) {
        true => Parameters::from_json(&body)?,
        false => Parameters::from_form(&body)?,
    };
    let (id, secret) = credentials(&parts.headers, &parameters)?;
    let client = module.client(&id).await?;
    let client = client.filter(|client| client.accepts_secret(&secret));
    let wrong = || ProtocolError::new("invalid_client", "the client_id or client_secret is wrong");
    Ok((client.ok_or_else(wrong)?, parameters))
}

/// Returns the client's id and secret. Some clients send both in the header and in the body.
fn credentials(
    headers: &HeaderMap,
    parameters: &Parameters,
) -> Result<(String, String), ProtocolError> {
    let (id, secret) = (parameters.get("client_id"), parameters.get("client_secret"));
    let refuse = |message| ProtocolError::new("invalid_client", message);
    let Some(encoded) = authorization(headers, "basic") else {
        let id = id.ok_or_else(|| refuse("send the client_id in the body, or by HTTP Basic"))?;
        return Ok((id.to_owned(), secret.unwrap_or_default().to_owned()));
    };
    let basic =
        parse_basic(encoded).ok_or_else(|| refuse("the Basic credentials are malformed"))?;
    if id.is_some_and(|id| id != basic.0) || secret.is_some_and(|secret| secret != basic.1) {
        let message = "the header and the body have different client credentials";
        return Err(ProtocolError::request(message));
    }
    Ok(basic)
}

/// Decodes Basic credentials, whose two parts RFC 6749 also percent-encodes.
fn parse_basic(encoded: &str) -> Option<(String, String)> {
    let text = String::from_utf8(STANDARD.decode(encoded).ok()?).ok()?;
    let (id, secret) = text.split_once(':')?;
    let decode = |part| {
        let part = percent_decode_str(part).decode_utf8().ok()?;
        (!part.contains(char::is_control)).then(|| part.into_owned())
    };
    Some((decode(id)?, decode(secret)?))
}

fn authorization<'a>(headers: &'a HeaderMap, scheme: &str) -> Option<&'a str> {
    let value = headers.get(header::AUTHORIZATION)?.to_str().ok()?;
    let (given, rest) = value.split_once(' ')?;
    given.eq_ignore_ascii_case(scheme).then(|| rest.trim())
}
