//! Files and directories, READMEs, licences and archives.

mod archive;
mod model;
mod read;
mod templates;
mod write;

use axum::response::Response;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use github_core::{Error, Media, Routes};

pub(crate) fn routes() -> Routes {
    read::routes()
        .merge(write::routes())
        .merge(archive::routes())
        .merge(templates::routes())
}

/// Encodes content as GitHub does, in lines of 60 characters.
pub(crate) fn encode_base64(content: &[u8]) -> String {
    let mut text = String::with_capacity(content.len().div_ceil(45) * 61);
    for line in content.chunks(45) {
        STANDARD.encode_string(line, &mut text);
        text.push('\n');
    }
    text
}

pub(crate) fn too_large() -> Error {
    Error::forbidden("the file is too large to be sent; clone the repository instead")
}

/// Responds with a file's bytes. Octokit would damage binary content that is labelled as UTF-8.
pub(crate) fn raw(content: Vec<u8>) -> Response {
    match str::from_utf8(&content).is_ok() {
        true => Media::Raw.respond(content),
        false => Media::OctetStream.respond(content),
    }
}
