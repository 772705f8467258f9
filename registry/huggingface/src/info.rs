//! The descriptions and lists of repositories.

use axum::Json;
use axum::response::{IntoResponse, Redirect, Response};
use registry_common::parse::{format_time, from_metadata};
use registry_protocol::{
    Context, OrInvalid, Package, Release, ReleaseFile, Result, encode_segment,
};
use serde_json::{Value, json};

use crate::card::{self, Card};
use crate::commit::CommitMetadata;
use crate::error::{Outcome, unsupported};
use crate::files::{self, Identity};
use crate::refs::{self, MAIN};
use crate::repo::{Kind, Repo};
use crate::revision::{Origin, Revision, read_small};
use crate::routes::has_flag;

/// The fields of [`summary`] that a client can request with `expand`.
const SUMMARY_FIELDS: &str = "author createdAt disabled downloads gated lastModified library_name pipeline_tag private sha tags";

/// Describes a local repository at a commit, without its files and card.
fn summary(package: &Package, commit: &Release) -> Result<Value> {
    let (repo, head) = (Repo::of_package(&package.name)?, package.head());
    let metadata: CommitMetadata = from_metadata(&commit.metadata);
    let created = package.releases.first().and_then(|first| first.published);
    let mut summary = json!({
        "id": repo.id(),
        "author": repo.id().split('/').next(),
        "sha": commit.version,
        "createdAt": created.and_then(format_time),
        "lastModified": commit.published.and_then(format_time),
        "private": head.is_some_and(|it| it.visibility.as_str() != "public"),
        "gated": false,
        "disabled": false,
        "downloads": head.map(|it| it.downloads),
        "tags": metadata.labels.tags,
    });
    if repo.kind == Kind::Model {
        summary["modelId"] = json!(repo.id());
        summary["pipeline_tag"] = json!(metadata.labels.pipeline_tag);
        summary["library_name"] = json!(metadata.labels.library_name);
    }
    Ok(summary)
}

fn sibling(file: &ReleaseFile, has_hashes: bool) -> Value {
    if !has_hashes {
        return json!({"rfilename": file.name});
    }
    let Identity { oid, lfs } = Identity::of(file);
    let mut entry = json!({"rfilename": file.name, "blobId": oid, "size": file.size});
    if let Some((sha256, pointer)) = lfs {
        entry["lfs"] = json!({"sha256": sha256, "size": file.size, "pointerSize": pointer});
    }
    entry
}

/// `GET /api/models/{id}` and `…/revision/{revision}`.
pub(crate) async fn show(context: &Context, repo: &Repo, name: &str) -> Outcome {
    let Revision { commit, origin } = Revision::find(context, repo, name).await?;
    let (mut info, readme) = match &origin {
        Origin::Local(package) => {
            let readme = files::find(&commit.files, card::README);
            (
                summary(package, &commit)?,
                read_small(context, package, readme).await?,
            )
        }
        Origin::Remote(_, fields) => (json!(**fields), None),
    };
    let has_hashes = has_flag(context, "blobs");
    let render = move || {
        let card = readme.and_then(|bytes| Card::parse(&bytes).ok());
        if let Some(card) = card.filter(|card| !card.data.is_empty()) {
            info["cardData"] = card.data.into();
        }
        info["siblings"] = (commit.files.iter())
            .map(|file| sibling(file, has_hashes))
            .collect();
        Ok(Json(info).into_response())
    };
    Ok(context.blocking(render).await?)
}

/// `GET /api/models` and `/api/datasets`: the local repositories.
pub(crate) async fn list(context: &Context, kind: Kind) -> Outcome {
    if context.is_mirror() {
        return Err(unsupported("searching an upstream").into());
    }
    let mut found = Vec::new();
    let text = context.query("search").unwrap_or_default();
    for package in context.search_all(&text).await? {
        if let Ok(commit) = refs::resolve(&package, MAIN)
            && Repo::of_package(&package.name)?.kind == kind
        {
            found.push(summary(&package, commit)?);
        }
    }
    let mut limit = usize::MAX;
    for (key, value) in context.query_pairs() {
        let is_value = |it: &Value| {
            it.as_str()
                .is_some_and(|it| it.eq_ignore_ascii_case(&value))
        };
        match (key.as_str(), value.as_str()) {
            ("author" | "pipeline_tag", _) => found.retain(|it| is_value(&it[&key])),
            ("filter", _) => found.retain(|it| {
                it["tags"]
                    .as_array()
                    .is_some_and(|it| it.iter().any(is_value))
            }),
            ("sort", "lastModified" | "createdAt") => {
                found.sort_by(|a, b| b[&value].as_str().cmp(&a[&value].as_str()));
            }
            ("sort", "downloads") => {
                found.sort_by(|a, b| b[&value].as_u64().cmp(&a[&value].as_u64()))
            }
            ("limit", _) => limit = value.parse::<usize>().or_invalid("the limit is invalid")?,
            ("search", _) | ("direction", "-1") => {}
            ("expand" | "expand[]", field) if SUMMARY_FIELDS.split(' ').any(|it| it == field) => {}
            _ => return Err(unsupported(&format!("listing with {key}={value}")).into()),
        }
    }
    found.truncate(limit);
    Ok(Json(found).into_response())
}

/// Leads from an address that a client prints to the package's page, which checks access itself.
pub(crate) fn redirect(context: &Context, repo: &Repo, name: &str) -> Response {
    let (site, package) = (context.site(), encode_segment(&repo.name));
    let mut page = format!(
        "{}/{}/-/packages/{}/{package}",
        site.base_url,
        site.owner,
        crate::TYPE
    );
    if refs::is_commit_id(name) {
        page = format!("{page}/{name}");
    }
    Redirect::to(&page).into_response()
}
