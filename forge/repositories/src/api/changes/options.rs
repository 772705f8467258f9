use std::sync::Arc;

use axum::extract::{FromRequest, Request};
use domain::Viewer;
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::json::{parse, read};
use frontend_core::limits::FILES_JSON_BYTES;
use frontend_core::new_commit::NewCommit;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::changes::{custom_signature, own_signature};

/// Options shared by all requests that create a commit.
#[derive(Clone, Debug, Default, Deserialize, ToSchema)]
#[serde(default)]
pub(super) struct CommitOptions {
    /// The branch to commit on; by default the default branch.
    branch: String,
    /// A branch to create for the commit, starting from `branch`.
    new_branch: String,
    /// Whether `new_branch` may replace an existing branch.
    force_push: bool,
    message: String,
    author: Identity,
    committer: Identity,
    dates: CommitDates,
    /// Whether to append a `Signed-off-by` line for the committer.
    signoff: bool,
}

// The two parts are parsed separately, because serde buffers all unknown fields when it flattens,
// which can take a hundred times the size of the body. The attributes only shape the schema.
/// A change and the options of its commit, in one JSON object.
#[derive(Debug, ToSchema)]
pub(crate) struct CommitRequest<T> {
    #[serde(flatten)]
    pub(super) change: T,
    #[serde(flatten)]
    pub(super) commit: CommitOptions,
}

impl<T: DeserializeOwned> FromRequest<Arc<AppState>> for CommitRequest<T> {
    type Rejection = ApiError;

    async fn from_request(request: Request, state: &Arc<AppState>) -> Result<Self, ApiError> {
        let bytes = read(request, state, FILES_JSON_BYTES).await?;
        Ok(Self {
            change: parse(&bytes)?,
            commit: parse(&bytes)?,
        })
    }
}

/// An author or committer. Empty fields default to the signed-in user's.
#[derive(Clone, Debug, Default, Deserialize, Serialize, ToSchema)]
#[serde(default)]
struct Identity {
    name: String,
    email: String,
}

/// Commit dates in RFC 3339 format. An empty date means the current time.
#[derive(Clone, Debug, Default, Deserialize, Serialize, ToSchema)]
#[serde(default)]
struct CommitDates {
    author: String,
    committer: String,
}

impl CommitOptions {
    pub(super) fn into_commit(
        self,
        state: &AppState,
        viewer: &Viewer,
        default_message: String,
    ) -> Result<NewCommit, ApiError> {
        let caller = own_signature(state, viewer)?;
        // A missing author or committer defaults to the other one, and then to the caller.
        let (author, committer) = (&self.author, &self.committer);
        let is_named =
            |identity: &Identity| !identity.name.is_empty() || !identity.email.is_empty();
        let (author, committer) = match (is_named(author), is_named(committer)) {
            (true, false) => (author, author),
            (false, true) => (committer, committer),
            _ => (author, committer),
        };
        let author = custom_signature(&caller, &author.name, &author.email, &self.dates.author)?;
        let committer = custom_signature(
            &caller,
            &committer.name,
            &committer.email,
            &self.dates.committer,
        )?;
        let message = match self.message.trim() {
            "" => default_message,
            message => message.to_owned(),
        };
        let mut message = message.into_bytes();
        if self.signoff {
            message.extend_from_slice(b"\n\nSigned-off-by: ");
            message.extend_from_slice(&committer.name);
            message.extend_from_slice(b" <");
            message.extend_from_slice(&committer.email);
            message.push(b'>');
        }
        message.push(b'\n');
        let non_empty = |text: String| Some(text).filter(|text| !text.is_empty());
        Ok(NewCommit {
            branch: non_empty(self.branch),
            new_branch: non_empty(self.new_branch),
            force: self.force_push,
            author,
            committer,
            message,
        })
    }
}
