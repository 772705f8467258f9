//! The shared parts of the repositories of Linux distributions: places, hashed indexes, and keys.

mod index;
mod placement;
mod signature;
mod upstream;

use axum::response::Response;
pub use index::{Index, IndexWriter};
pub use placement::{
    Parsed, Placed, content_in, placed, placed_name, placed_target, publish, remove,
};
use registry_protocol::{Checksums, Context, Document, Freshness, OrInvalid, Result, Upload};
pub use signature::{Trust, split_cleartext};
pub use upstream::{Collector, checksum, upstream_location};

/// The longest name, version or file name.
const MAX_WORD_BYTES: usize = 255;

/// Whether text starts with a letter or digit, and continues with those and `punctuation`.
pub fn is_word(text: &str, punctuation: &str) -> bool {
    text.len() <= MAX_WORD_BYTES
        && text.starts_with(|c: char| c.is_ascii_alphanumeric())
        && (text.chars()).all(|c| c.is_ascii_alphanumeric() || punctuation.contains(c))
}

/// Receives the body, or the files of a form with their names.
#[boxed::future]
pub async fn receive(context: &Context) -> Result<Vec<(String, Upload)>> {
    if !context.is_multipart() {
        return Ok(vec![(String::new(), context.upload().await?)]);
    }
    let files = context.multipart().await?.files.into_iter();
    Ok(files.map(|part| (part.file_name, part.upload)).collect())
}

/// Returns the only file of a request.
pub fn single(mut files: Vec<(String, Upload)>) -> Result<Upload> {
    let only = files.pop().filter(|_| files.is_empty());
    Ok(only.or_invalid("send exactly one package per request")?.1)
}

/// Responds with the keys that verify the address's indexes. For a remote they are the upstream's.
#[boxed::future]
pub async fn repository_key(context: &Context) -> Result<Response> {
    let key = match context.mirror_key() {
        Some(key) => key.to_owned(),
        None if context.is_mirror() => {
            return (context.mirror(Freshness::Revalidate, Checksums::default())).await;
        }
        None => context.signer().await?.keyring()?,
    };
    (context.respond(Document::new("application/pgp-keys", key))).await
}
