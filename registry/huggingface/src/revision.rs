//! Finding the commit that a revision names, here or in an upstream, and serving its files.

use std::sync::Arc;

use registry_common::parse::MAX_MANIFEST_BYTES;
use registry_protocol::{
    Context, Error, Freshness, Location, Package, Release, ReleaseFile, Result, Upstream,
};
use serde_json::{Map, Value};

use crate::error::{COMMIT_HEADER, Failure, Outcome, set_header};
use crate::files::{self, Identity};
use crate::refs::{self, is_commit_id};
use crate::remote;
use crate::repo::Repo;

/// A commit that the viewer may read.
pub(crate) struct Revision {
    /// The commit with its files, ordered by name.
    pub(crate) commit: Arc<Release>,
    pub(crate) origin: Origin,
}

pub(crate) enum Origin {
    Local(Package),
    /// An upstream, and its description of the repository without the files.
    Remote(Box<Upstream>, Arc<Map<String, Value>>),
}

impl Revision {
    /// Finds a commit by its id, a branch or a tag.
    pub(crate) async fn find(context: &Context, repo: &Repo, name: &str) -> Outcome<Self> {
        let package = match locate(context, repo).await? {
            Location::Local(package) => package,
            Location::Upstreams(all) => {
                return Box::pin(remote::find(context, all, repo, name)).await;
            }
        };
        let commit = refs::resolve(&package, name)?;
        if commit.is_yanked() && !is_commit_id(name) {
            let (id, reason) = (&commit.version, &commit.reason);
            let message =
                format!("{name} is at the yanked commit {id}, which only its id selects: {reason}");
            return Err(Error::forbidden(message).into());
        }
        let commit = context.whole_release(&package, commit).await?;
        context.note_use(&commit);
        Ok(Self {
            commit,
            origin: Origin::Local(package),
        })
    }
}

pub(crate) async fn locate(context: &Context, repo: &Repo) -> Result<Location> {
    let location = Box::pin(context.locate(&repo.name)).await;
    location.map_err(|error| {
        if error.is_not_found() {
            repo.missing()
        } else {
            error
        }
    })
}

/// Reads a local file that describes the repository, unless it is missing or too large.
pub(crate) async fn read_small(
    context: &Context,
    package: &Package,
    file: Option<&ReleaseFile>,
) -> Result<Option<bytes::Bytes>> {
    match file.filter(|file| file.size <= MAX_MANIFEST_BYTES) {
        Some(file) => Ok(Some(
            Box::pin(context.read_file(package, file, file.size)).await?,
        )),
        None => Ok(None),
    }
}

/// `GET /{id}/resolve/{revision}/{path}`.
pub(crate) async fn download(context: &Context, repo: &Repo, name: &str, path: &[&str]) -> Outcome {
    let (Revision { commit, origin }, path) =
        (Revision::find(context, repo, name).await?, path.join("/"));
    let file = files::find(&commit.files, &path);
    let file = file.ok_or_else(|| Failure::no_entry(&path, &commit.version))?;
    let identity = Identity::of(file);
    let freshness = match is_commit_id(name) {
        true => Freshness::Immutable,
        false => Freshness::Revalidate,
    };
    let tag = identity.etag();
    let mut response = match &origin {
        Origin::Local(package) => {
            context
                .download_tagged(package, (file, tag), freshness)
                .await?
        }
        Origin::Remote(upstream, _) => {
            let fetch = remote::file_request(repo, &commit.version, file, tag);
            context
                .note_upstream_file(upstream, (&repo.name, &commit.version), &fetch)
                .await?;
            context
                .download_upstream(upstream, &fetch, (file.size, tag), freshness)
                .await?
        }
    };
    set_header(&mut response, COMMIT_HEADER, &commit.version);
    if identity.lfs.is_some() {
        set_header(&mut response, "x-linked-etag", &format!("\"{tag}\""));
        set_header(&mut response, "x-linked-size", &file.size.to_string());
    }
    Ok(response)
}
