//! Unary Connect calls with protocol buffer bodies, and Connect's form of errors.

use std::sync::Arc;

use axum::Json;
use axum::body::Body;
use axum::extract::{FromRequestParts, Request};
use axum::response::{IntoResponse, Response};
use bytes::{Bytes, BytesMut};
use ci_protocol::{TOKEN_HEADER, UUID_HEADER};
use domain::Failure;
use domain::automations::Pause;
use frontend_core::error::{ToFailure, public_message};
use frontend_core::request::{BodyError, BodyStream, read_body};
use futures_util::StreamExt;
use http::request::Parts;
use http::{HeaderMap, StatusCode, header};
use prost::Message;
use prost::encoding::{DecodeContext, decode_key, skip_field};

use crate::Dispatch;
use crate::limits::{BODY_BYTES, LOG_BODY_BYTES, ROWS_PER_CALL};
use crate::runners::Runner;

const PROTO: &str = "application/proto";

#[derive(Clone, Copy, Debug)]
pub(crate) enum Code {
    InvalidArgument,
    Unauthenticated,
    NotFound,
    AlreadyExists,
    ResourceExhausted,
    UnsupportedType,
    Unimplemented,
    Unavailable,
    Internal,
}

#[derive(Debug)]
pub(crate) struct ConnectError {
    code: Code,
    message: String,
}

impl ConnectError {
    pub(crate) fn new(code: Code, message: impl ToString) -> Self {
        Self {
            code,
            message: message.to_string(),
        }
    }

    pub(crate) fn unknown_runner() -> Self {
        Self::new(
            Code::Unauthenticated,
            "unregistered runner: it was deleted, or its credentials are wrong",
        )
    }

    pub(crate) fn unknown_token() -> Self {
        Self::new(
            Code::Unauthenticated,
            "the registration token is wrong, or was reset",
        )
    }

    pub(crate) fn refuse_paused_token(pause: Option<Pause>) -> Result<(), Self> {
        pause.map_or(Ok(()), |pause| {
            Err(Self::new(
                Code::Unauthenticated,
                format!("the registration token is paused because {pause}; get a new one in the runner settings"),
            ))
        })
    }
}

impl<E: ToFailure> From<E> for ConnectError {
    fn from(error: E) -> Self {
        let code = match error.failure() {
            Failure::Invalid => Code::InvalidArgument,
            Failure::Unauthenticated => Code::Unauthenticated,
            Failure::NotFound | Failure::Forbidden => Code::NotFound,
            Failure::Conflict => Code::AlreadyExists,
            Failure::Throttled | Failure::Full => Code::ResourceExhausted,
            Failure::Overloaded | Failure::Unavailable | Failure::Uncertain => Code::Unavailable,
            Failure::Lost | Failure::Internal => Code::Internal,
        };
        Self::new(code, public_message(&error))
    }
}

impl IntoResponse for ConnectError {
    fn into_response(self) -> Response {
        let (status, code) = match self.code {
            Code::InvalidArgument => (StatusCode::BAD_REQUEST, "invalid_argument"),
            Code::Unauthenticated => (StatusCode::UNAUTHORIZED, "unauthenticated"),
            Code::NotFound => (StatusCode::NOT_FOUND, "not_found"),
            Code::AlreadyExists => (StatusCode::CONFLICT, "already_exists"),
            Code::ResourceExhausted => (StatusCode::TOO_MANY_REQUESTS, "resource_exhausted"),
            Code::UnsupportedType => (StatusCode::UNSUPPORTED_MEDIA_TYPE, "unimplemented"),
            Code::Unimplemented => (StatusCode::NOT_IMPLEMENTED, "unimplemented"),
            Code::Unavailable => (StatusCode::SERVICE_UNAVAILABLE, "unavailable"),
            Code::Internal => (StatusCode::INTERNAL_SERVER_ERROR, "internal"),
        };
        (
            status,
            Json(serde_json::json!({"code": code, "message": self.message})),
        )
            .into_response()
    }
}

/// The result of a method.
pub(crate) type Reply<T> = Result<Proto<T>, ConnectError>;

/// A message as a response.
pub(crate) struct Proto<T>(pub(crate) T);

impl<T: Message> IntoResponse for Proto<T> {
    fn into_response(self) -> Response {
        ([(header::CONTENT_TYPE, PROTO)], self.0.encode_to_vec()).into_response()
    }
}

/// Returns a header's value, or an empty text.
pub(crate) fn header<'a>(headers: &'a HeaderMap, name: &str) -> &'a str {
    headers
        .get(name)
        .and_then(|value| value.to_str().ok())
        .unwrap_or_default()
}

impl FromRequestParts<Arc<Dispatch>> for Runner {
    type Rejection = Response;

    async fn from_request_parts(
        parts: &mut Parts,
        dispatch: &Arc<Dispatch>,
    ) -> Result<Self, Response> {
        let [uuid, secret] = [UUID_HEADER, TOKEN_HEADER].map(|name| header(&parts.headers, name));
        let runner = dispatch
            .runners
            .authenticate(uuid, secret)
            .await
            .map_err(ConnectError::from);
        runner
            .and_then(|runner| runner.ok_or_else(ConnectError::unknown_runner))
            .map_err(IntoResponse::into_response)
    }
}

/// Returns the body of a request, if it has a supported form.
fn proto_body(request: Request) -> Result<Body, ConnectError> {
    let headers = request.headers();
    if header(headers, "content-type").split(';').next() != Some(PROTO) {
        return Err(ConnectError::new(
            Code::UnsupportedType,
            format!("the content type must be {PROTO}"),
        ));
    } else if !matches!(header(headers, "content-encoding"), "" | "identity") {
        return Err(ConnectError::new(
            Code::Unimplemented,
            "requests must not be compressed",
        ));
    }
    Ok(request.into_body())
}

fn decode<T: Message + Default>(bytes: Bytes) -> Result<T, ConnectError> {
    T::decode(bytes).map_err(|error| ConnectError::new(Code::InvalidArgument, error))
}

impl Dispatch {
    /// Reads a message of at most `limit` bytes.
    pub(crate) async fn read<T: Message + Default>(
        &self,
        request: Request,
        limit: usize,
    ) -> Result<T, ConnectError> {
        decode(read_body(proto_body(request)?, self.engine.db.runtime(), limit).await?)
    }

    /// Reads the first fields of a message, and returns whether others were left out.
    pub(crate) async fn read_start<T: Message + Default>(
        &self,
        request: Request,
    ) -> Result<(T, bool), ConnectError> {
        let mut stream = BodyStream::new(proto_body(request)?, self.engine.db.runtime().clone());
        let (fault, mut kept, mut total) = (stream.fault(), BytesMut::new(), 0);
        while let Some(piece) = stream.next().await {
            let piece = piece.map_err(|_| fault.get().unwrap_or(BodyError::Broken))?;
            kept.extend_from_slice(&piece[..piece.len().min(BODY_BYTES - kept.len())]);
            total += piece.len() as u64;
            if total > LOG_BODY_BYTES {
                return Err(BodyError::TooLarge {
                    limit: LOG_BODY_BYTES,
                }
                .into());
            }
        }
        let (mut rest, mut end) = (&kept[..], 0);
        for _ in 0..ROWS_PER_CALL {
            let field = decode_key(&mut rest);
            match field
                .and_then(|(tag, kind)| skip_field(kind, tag, &mut rest, DecodeContext::default()))
            {
                Ok(()) => end = kept.len() - rest.len(),
                Err(_) if total > kept.len() as u64 => break,
                // This is the end of a whole body, or a fault that decoding reports.
                Err(_) => return Ok((decode(kept.freeze())?, false)),
            }
        }
        Ok((decode(kept.freeze().slice(..end))?, (end as u64) < total))
    }
}
