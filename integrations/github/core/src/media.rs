//! The representation that a request asks for in `Accept`.

use std::convert::Infallible;

use axum::body::Body;
use axum::extract::FromRequestParts;
use axum::response::{IntoResponse, Response};
use http::request::Parts;
use http::{HeaderMap, HeaderValue, header};

/// A media type such as `application/vnd.github.v3.raw+json`. Previews count as JSON.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Media {
    /// The usual JSON.
    #[default]
    Json,
    /// The bytes of a file, or Markdown as it was written.
    Raw,
    /// Rendered Markdown.
    Html,
    /// Markdown as plain text.
    Text,
    /// Markdown in all three forms.
    Full,
    /// A directory as an object instead of a list.
    Object,
    /// A unified diff.
    Diff,
    /// Commits as mails.
    Patch,
    /// Only a commit's id.
    Sha,
    /// Stars with their times.
    Star,
    /// An analysis as SARIF.
    Sarif,
    /// The bytes of an asset.
    OctetStream,
}

impl Media {
    /// Returns the first accepted type that is not the usual JSON.
    pub fn of(headers: &HeaderMap) -> Self {
        let values = headers.get_all(header::ACCEPT).into_iter();
        let mut types = values.flat_map(|value| value.to_str().unwrap_or_default().split(','));
        types.find_map(Self::parse).unwrap_or_default()
    }

    fn parse(text: &str) -> Option<Self> {
        let text = text.split(';').next()?.trim().to_ascii_lowercase();
        let vendor = match text.strip_prefix("application/")?.trim_end_matches("+json") {
            "octet-stream" => return Some(Self::OctetStream),
            "sarif" => return Some(Self::Sarif),
            other => other.strip_prefix("vnd.github")?,
        };
        Some(match vendor.rsplit(['.', '+']).next()? {
            "raw" => Self::Raw,
            "html" => Self::Html,
            "text" => Self::Text,
            "full" => Self::Full,
            "object" => Self::Object,
            "diff" => Self::Diff,
            "patch" => Self::Patch,
            "sha" => Self::Sha,
            "star" => Self::Star,
            _ => return None,
        })
    }

    /// Returns a body with this content type. Octokit decodes it as text only if it has a charset.
    pub fn respond(self, body: impl Into<Body>) -> Response {
        let content_type = match self {
            Self::Raw => "application/vnd.github.raw; charset=utf-8",
            Self::Html => "application/vnd.github.html; charset=utf-8",
            Self::Diff => "application/vnd.github.diff; charset=utf-8",
            Self::Patch => "application/vnd.github.patch; charset=utf-8",
            Self::Sha => "application/vnd.github.sha; charset=utf-8",
            Self::Sarif => "application/sarif+json; charset=utf-8",
            Self::OctetStream => "application/octet-stream",
            Self::Json | Self::Text | Self::Full | Self::Object | Self::Star => {
                crate::response::JSON
            }
        };
        ([(header::CONTENT_TYPE, content_type)], body.into()).into_response()
    }
}

/// Returns whether a request names the version in its media type, as Octokit does.
pub(crate) fn asks_for_v3(headers: &HeaderMap) -> bool {
    let mut values = headers.get_all(header::ACCEPT).into_iter();
    values.any(|value| {
        value
            .to_str()
            .is_ok_and(|text| text.contains("vnd.github.v3."))
    })
}

/// Adds the version to a response's media type. Some clients compare it with the one they asked for.
pub(crate) fn add_version(headers: &mut HeaderMap) {
    let present = headers
        .get(header::CONTENT_TYPE)
        .and_then(|value| value.to_str().ok());
    if let Some(format) = present.and_then(|text| text.strip_prefix("application/vnd.github."))
        && let Ok(value) = HeaderValue::try_from(format!("application/vnd.github.v3.{format}"))
    {
        headers.insert(header::CONTENT_TYPE, value);
    }
}

impl<S: Sync> FromRequestParts<S> for Media {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Infallible> {
        Ok(Self::of(&parts.headers))
    }
}
