//! Request bodies in JSON.

use std::sync::Arc;

use axum::extract::{FromRequest, Request};
use bytes::Bytes;
use http::header;
use serde::de::DeserializeOwned;
use serde_json::value::RawValue;

use crate::AppState;
use crate::api::query::pairs_to_json;
use crate::api::{ApiError, lenient};
use crate::limits::JSON_BYTES;
use crate::request::read_body;

/// A JSON request body of at most `LIMIT` bytes. An empty body counts as `{}`.
#[derive(Debug)]
pub struct Body<T, const LIMIT: usize = JSON_BYTES>(pub T);

impl<T: DeserializeOwned, const LIMIT: usize> FromRequest<Arc<AppState>> for Body<T, LIMIT> {
    type Rejection = ApiError;

    async fn from_request(request: Request, state: &Arc<AppState>) -> Result<Self, ApiError> {
        parse(&read(request, state, LIMIT).await?).map(Self)
    }
}

/// Reads a request body of at most `limit` bytes. A URL-encoded form is converted to JSON.
#[boxed::future]
pub async fn read(request: Request, state: &AppState, limit: usize) -> Result<Bytes, ApiError> {
    let content_type = request.headers().get(header::CONTENT_TYPE);
    let is_labelled_form = content_type.is_some_and(|value| value.as_bytes().starts_with(FORM));
    let bytes = read_body(request.into_body(), &state.runtime, limit).await?;
    if is_labelled_form && bytes.len() <= JSON_BYTES && is_form(&bytes) {
        let json = pairs_to_json(form_urlencoded::parse(&bytes));
        return Ok(Bytes::from(json.get().to_owned()));
    }
    Ok(bytes)
}

const FORM: &[u8] = b"application/x-www-form-urlencoded";

/// Returns whether a body has the shape of a form. `curl -d` labels JSON as a form too.
fn is_form(body: &[u8]) -> bool {
    body.split(|byte| *byte == b'&').all(|pair| {
        let is_name = |byte: &&u8| byte.is_ascii_alphanumeric() || **byte == b'_';
        pair.iter().find(|byte| !is_name(byte)) == Some(&b'=')
    })
}

/// Parses a JSON body, with or without a byte order mark. Field names match in any letter case,
/// `null` counts as absent, and unknown fields are ignored.
pub fn parse<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, ApiError> {
    lenient::deserialize(validate(bytes)?, "field")
}

fn validate(bytes: &[u8]) -> Result<&RawValue, ApiError> {
    let bytes = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes);
    let bytes = match bytes.trim_ascii() {
        b"" | b"null" => b"{}",
        _ => bytes,
    };
    serde_json::from_slice(bytes)
        .map_err(|error| ApiError::invalid(format!("the body is not valid JSON: {error}")))
}

#[cfg(test)]
mod tests {
    use serde::Deserialize;

    use super::is_form;
    use crate::api::Unsupported;

    #[derive(Debug, PartialEq, Deserialize)]
    struct Options {
        name: String,
        #[serde(default)]
        private: bool,
        #[serde(default)]
        files: Vec<File>,
        #[serde(default)]
        template: Unsupported,
    }

    #[derive(Debug, Default, PartialEq, Deserialize)]
    #[serde(default)]
    struct File {
        path: String,
        size: Option<i64>,
    }

    fn parse(text: &str) -> Result<Options, String> {
        super::parse(text.as_bytes()).map_err(|error| error.message().to_owned())
    }

    #[test]
    fn spellings_of_one_body_are_equal() {
        let plain = parse(r#"{"name":"a","private":true,"files":[{"path":"p","size":-2}]}"#);
        assert!(plain.as_ref().is_ok_and(|options| options.private));
        for text in [
            r#"{"NAME":"a","Private":true,"Files":[{"Path":"p","SIZE":-2}],"other":[1]}"#,
            r#"{"name":"a","private":"True","files":[{"path":"p","size":"-2"}]}"#,
            r#"{"name":"a","private":1,"Private":null,"files":[{"path":"p","size":-2}]}"#,
            "\u{feff} {\"name\": \"a\",\r\n\"private\": true, \"files\": [ {\"path\":\"p\",\"size\": -2 } ]}\r\n",
        ] {
            assert_eq!(parse(text), plain, "{text}");
        }
        let nulls = r#"{"name":"a","private":null,"files":[{"path":null,"size":null}]}"#;
        assert_eq!(parse(nulls).unwrap().files, [File::default()]);
    }

    #[test]
    fn a_refusal_names_the_field() {
        for (text, expected) in [
            ("", "missing field `name`"),
            (r#"{"name":null}"#, "missing field `name`"),
            (r#"{"name":1}"#, "invalid field `name`: invalid type"),
            (r#"{"private":2}"#, "invalid field `private`: expected true"),
            (
                r#"{"files":[{},{"path":[]}]}"#,
                "invalid field `files[1].path`",
            ),
            ("[]", "invalid type: sequence, expected a JSON object"),
        ] {
            let message = parse(text).unwrap_err();
            assert!(message.starts_with(expected), "{message}");
            assert!(!message.contains("column"), "{message}");
        }
        assert!(parse("{\n'a'").unwrap_err().contains("line 2"));
    }

    #[test]
    fn an_unsupported_field_is_accepted_only_without_effect() {
        let with = |value| parse(&format!(r#"{{"name":"a","Template":{value}}}"#));
        for value in ["null", "false", "0", "\"\"", "\"False\"", "[]", "{}"] {
            assert!(with(value).is_ok(), "{value}");
        }
        for value in ["true", "1", "-1", "0.5", "\"x\"", "[0]", r#"{"a":0}"#] {
            let message = with(value).unwrap_err();
            assert!(message.starts_with("invalid field `template`"), "{message}");
            assert!(message.contains("does not support"), "{message}");
        }
    }

    #[test]
    fn malformed_json_is_not_taken_for_a_form() {
        assert!(is_form(b"name=a&auto_init=true&description="));
        for body in ["", "private", r#"{"a":"b=c"}"#, "'{private=true}'"] {
            assert!(!is_form(body.as_bytes()), "{body}");
        }
    }
}
