//! Parts of requests that many routes share.

use std::collections::HashMap;

use axum::extract::{FromRequestParts, Path};
use axum::http::StatusCode;
use axum::http::request::Parts;
use domain::Repository;
use frontend_content::{Expected, Revision, RevisionError};
use frontend_repositories::changes::custom_signature;
use git_id::ObjectId;
use git_pack::Signature;
use git_store::View;
use github_core::{Context, Error, Result};
use serde::Deserialize;

/// The route's one path parameter besides `owner` and `repo`; empty if it is optional and absent.
pub(crate) struct Param(pub(crate) String);

impl<S: Sync> FromRequestParts<S> for Param {
    type Rejection = Error;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self> {
        let all = Path::<HashMap<String, String>>::from_request_parts(parts, &()).await;
        let Path(mut all) = all.map_err(|_| Error::not_found())?;
        all.retain(|name, _| name != "owner" && name != "repo");
        Ok(Self(all.into_values().next().unwrap_or_default()))
    }
}

/// The paging parameters of a route that returns everything if they are absent.
#[derive(Deserialize)]
pub(crate) struct OptionalPaging {
    page: Option<String>,
    per_page: Option<String>,
}

impl OptionalPaging {
    pub(crate) fn is_requested(&self) -> bool {
        self.page.is_some() || self.per_page.is_some()
    }
}

/// An author, committer or tagger.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Identity {
    name: String,
    email: String,
    date: String,
}

impl Identity {
    /// Returns the signature, with absent values taken from `default`.
    pub(crate) fn or(&self, default: &Signature) -> Result<Signature> {
        Ok(custom_signature(
            default,
            &self.name,
            &self.email,
            &self.date,
        )?)
    }
}

/// Parses a field that holds a full object id.
pub(crate) fn object_id(resource: &str, field: &str, text: &str) -> Result<ObjectId> {
    text.parse()
        .map_err(|_| Error::invalid(resource, field, format!("{field} must be a full object id")))
}

/// Opens a repository, or fails with 409 if it has no refs.
#[boxed::future]
pub(crate) async fn open_nonempty(cx: &Context, repo: &Repository) -> Result<View> {
    let view = View::open(&cx.state.git, repo).await?;
    match view.refs().refs().is_empty() {
        true => Err(Error::new(StatusCode::CONFLICT, "Git Repository is empty.")),
        false => Ok(view),
    }
}

/// Resolves a revision to a commit. Empty text stands for the default branch.
#[boxed::future]
pub(crate) async fn find_commit(view: &View, text: &str) -> Result<Option<Revision>> {
    match Revision::resolve(view, text, Expected::Commit).await {
        Err(RevisionError::NotFound(_)) => Ok(None),
        result => Ok(Some(result?)),
    }
}

/// Returns a 404 with a message of its own.
pub(crate) fn missing(message: impl Into<String>) -> Error {
    Error::new(StatusCode::NOT_FOUND, message)
}
