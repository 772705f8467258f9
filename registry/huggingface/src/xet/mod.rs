//! The upload half of the Xet protocol, which `huggingface_hub` uses without asking the server.
//!
//! The client sends chunks in *xorbs*, then a *shard* that lists the ranges of chunks of each file. The
//! files are joined and checked against their SHA-256, so Xet's own hashes are only names here.

mod shard;
mod xorb;

use std::collections::{BTreeMap, BTreeSet};

use axum::Json;
use axum::response::IntoResponse;
use registry_protocol::{Context, Error, OrInvalid, Piece, Result};
use serde_json::json;

use self::shard::File;
use self::xorb::XorbDecoder;
use crate::error::{Outcome, set_header};
use crate::files::is_hash;
use crate::repo::Repo;

/// The largest shard. Clients split theirs at 64 MiB.
const MAX_SHARD_BYTES: u64 = 128 << 20;

/// `GET /xet-write-token/{revision}`.
pub(crate) async fn token(context: &Context, repo: &Repo) -> Outcome {
    repo.open(context).await?;
    let (url, grant, expires) = repo.grant(context, "xet").await?;
    // A client remembers for weeks which xorbs an address has, but they do not last. So each upload gets
    // an address of its own.
    let url = format!("{url}/{:x}", context.random_id());
    let mut response =
        Json(json!({"casUrl": url, "accessToken": grant, "exp": expires})).into_response();
    set_header(&mut response, "x-xet-cas-url", &url);
    set_header(&mut response, "x-xet-access-token", &grant);
    set_header(
        &mut response,
        "x-xet-token-expiration",
        &expires.to_string(),
    );
    Ok(response)
}

/// `POST /v1/xorbs/default/{hash}`.
pub(crate) async fn receive_xorb(context: &Context, repo: &Repo, hash: &str) -> Outcome {
    if !is_hash(hash, 64) {
        return Err(Error::invalid("a xorb's hash must be 64 hexadecimal digits").into());
    }
    let key = (repo.name.as_str(), hash);
    Box::pin(context.receive_piece(key, xorb::MAX_BODY_BYTES, XorbDecoder::default())).await?;
    Ok(Json(json!({"was_inserted": true})).into_response())
}

/// `POST /v1/shards`. It returns once the files are stored. A repeated request skips those that are.
pub(crate) async fn receive_shard(context: &Context, repo: &Repo) -> Outcome {
    repo.open(context).await?;
    let body = context.envelope(MAX_SHARD_BYTES).await?;
    let files = context
        .blocking(move || shard::parse(body.reader()))
        .await?;
    let digests = Vec::from_iter(files.iter().map(|file| file.sha256.to_string()));
    let known = context.usable_blobs(&repo.name, &digests).await?;
    let terms = files.iter().flat_map(|file| &file.terms);
    let xorbs = BTreeSet::from_iter(terms.map(|term| term.xorb.as_str()));
    let mut pieces = BTreeMap::new();
    // Taking all xorbs frees their share of the quota, even if the files are known.
    for hash in xorbs {
        if let Some(piece) = context.take_piece(&repo.name, hash).await? {
            pieces.insert(hash, piece);
        }
    }
    for (file, digest) in files.iter().zip(&digests) {
        if !known.contains_key(digest) {
            Box::pin(join(context, repo, file, &pieces)).await?;
        }
    }
    Ok(Json(json!({"result": 1})).into_response())
}

async fn join(
    context: &Context,
    repo: &Repo,
    file: &File,
    pieces: &BTreeMap<&str, Piece>,
) -> Result<()> {
    let mut ranges = Vec::new();
    for term in &file.terms {
        let Some(piece) = pieces.get(term.xorb.as_str()) else {
            let message = format!(
                "the xorb {} has not been uploaded, or has expired",
                term.xorb
            );
            return Err(Error::invalid(message));
        };
        let range = xorb::byte_range(&piece.index, &term.chunks);
        ranges.push((
            piece,
            range.or_invalid("the shard names chunks that their xorb lacks")?,
        ));
    }
    context.join_pieces(&repo.name, file.sha256, &ranges).await
}
