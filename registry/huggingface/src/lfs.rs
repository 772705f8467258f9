//! The steps before a commit: choosing how each file is sent, and uploading large files with LFS.

use axum::Json;
use axum::response::IntoResponse;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use registry_common::parse;
use registry_protocol::{BlobId, Context, Error, OrInvalid, Result};
use serde::Deserialize;
use serde_json::json;

use crate::error::{Outcome, unsupported};
use crate::files::{self, Identity, check_path, is_hash};
use crate::ignore::Ignore;
use crate::refs;
use crate::repo::Repo;
use crate::revision::read_small;
use crate::routes::json_body;

/// The largest text file that clients are told to put into the commit's own request.
const MAX_REGULAR_BYTES: u64 = 1 << 20;

/// The most files of one request. Clients send 256.
const MAX_FILES: usize = 1000;

const IGNORE_FILE: &str = ".gitignore";

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Preupload {
    files: Vec<PlannedFile>,
    git_ignore: Option<String>,
}

#[derive(Deserialize)]
struct PlannedFile {
    path: String,
    size: u64,
    /// The start of the content, in Base64.
    #[serde(default)]
    sample: String,
}

#[derive(Deserialize)]
struct Batch {
    operation: String,
    objects: Vec<Object>,
    hash_algo: Option<String>,
}

#[derive(Deserialize)]
struct Object {
    oid: String,
    size: u64,
}

fn check_count(files: usize) -> Result<()> {
    match files <= MAX_FILES {
        true => Ok(()),
        false => Err(Error::invalid(format!(
            "a request can name at most {MAX_FILES} files"
        ))),
    }
}

pub(crate) fn parse_oid(oid: &str) -> Result<BlobId> {
    let parsed = oid.parse().ok().filter(|_| is_hash(oid, 64));
    parsed.or_invalid("an LFS object id must be a SHA-256 in lower-case hexadecimal")
}

/// `POST /preupload/{branch}`.
pub(crate) async fn preupload(context: &Context, repo: &Repo, branch: &str) -> Outcome {
    let package = repo.open(context).await?;
    let request: Preupload = json_body(context).await?;
    check_count(request.files.len())?;
    let head = context
        .whole_release(&package, refs::branch(&package, branch)?.1)
        .await?;
    let stored = files::find(&head.files, IGNORE_FILE).filter(|_| request.git_ignore.is_none());
    let stored = read_small(context, &package, stored).await?;
    let present = (request.files.iter()).filter_map(|it| files::find(&head.files, &it.path));
    let lost = context.lost_files(&Vec::from_iter(present)).await?;
    let plan = move || {
        let stored = stored.and_then(|bytes| parse::decode(IGNORE_FILE, &bytes).ok());
        let ignore = Ignore::parse(&request.git_ignore.or(stored).unwrap_or_default())?;
        let mut planned = Vec::new();
        for PlannedFile { path, size, sample } in request.files {
            check_path(&path)?;
            let sample = STANDARD
                .decode(sample)
                .or_invalid("a sample is not Base64")?;
            let is_lfs = size > MAX_REGULAR_BYTES || sample.contains(&0);
            let existing = files::find(&head.files, &path);
            // The client would skip a file that has this id.
            let intact = existing.filter(|it| !lost.contains(&it.checksums.sha256));
            planned.push(json!({
                "uploadMode": if is_lfs { "lfs" } else { "regular" },
                "shouldIgnore": existing.is_none() && ignore.covers(&path),
                "oid": intact.map(Identity::of).as_ref().map(Identity::etag),
                "path": path,
            }));
        }
        Ok(Json(json!({"files": planned, "commitOid": head.version})).into_response())
    };
    Ok(context.blocking(plan).await?)
}

/// `POST /{id}.git/info/lfs/objects/batch`. An object without an action is already there.
pub(crate) async fn batch(context: &Context, repo: &Repo) -> Outcome {
    repo.open(context).await?;
    let request: Batch = json_body(context).await?;
    if request.operation != "upload" || request.hash_algo.is_some_and(|it| it != "sha256") {
        return Err(unsupported("LFS operations other than uploads by SHA-256").into());
    }
    check_count(request.objects.len())?;
    let digests = Vec::from_iter(request.objects.iter().map(|it| it.oid.clone()));
    digests
        .iter()
        .try_for_each(|oid| parse_oid(oid).map(drop))?;
    let known = context.usable_blobs(&repo.name, &digests).await?;
    // The client sends no token with the content, so the URL has a grant.
    let (url, grant, _) = repo.grant(context, "lfs").await?;
    let (mut objects, mut sizes) = (Vec::new(), Vec::new());
    for Object { oid, size } in request.objects {
        let mut object = json!({"oid": oid, "size": size, "authenticated": true});
        if !known.contains_key(&oid) {
            object["actions"] =
                json!({"upload": {"href": format!("{url}/{oid}/{size}?grant={grant}")}});
            sizes.push(size);
        }
        objects.push(object);
    }
    context.check_sizes(&repo.name, &sizes).await?;
    let body = Json(json!({"transfer": "basic", "objects": objects}));
    Ok(([("content-type", "application/vnd.git-lfs+json")], body).into_response())
}

/// `PUT /lfs/{oid}/{size}`.
pub(crate) async fn receive(context: &Context, repo: &Repo, oid: &str, size: &str) -> Outcome {
    let size = size.parse::<u64>().or_invalid("the size is invalid")?;
    context
        .receive_blob(&repo.name, parse_oid(oid)?, size)
        .await?;
    Ok(().into_response())
}
