use std::sync::Arc;

use axum::extract::{FromRequest, Request};
use domain::{User, Viewer};
use git_pack::Signature;
use git_services::{FileAction, FileEdit, edit_files};
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::content::{NewCommit, now, signature};
use frontend_core::AppState;
use frontend_core::api::ApiError;
use frontend_core::api::json::{parse, read};
use frontend_core::limits::FILES_JSON_BYTES;
use frontend_core::time::parse_rfc3339;
use git_store::CommitWriter;

/// What all requests say that make a commit.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct CommitOptions {
    branch: String,
    new_branch: String,
    force_push: bool,
    message: String,
    author: Identity,
    committer: Identity,
    dates: Dates,
    signoff: bool,
}

/// A request for a change, and for the commit that it is to be in: both in one body. They are read apart,
/// since serde keeps all that it does not know where it puts structures together, and that can be a
/// hundred times as large as the body.
#[derive(Debug)]
pub(crate) struct Asked<T> {
    pub(super) change: T,
    pub(super) commit: CommitOptions,
}

impl<T: DeserializeOwned> FromRequest<Arc<AppState>> for Asked<T> {
    type Rejection = ApiError;

    async fn from_request(request: Request, state: &Arc<AppState>) -> Result<Self, ApiError> {
        let bytes = read(request, state, FILES_JSON_BYTES).await?;
        Ok(Self {
            change: parse(&bytes)?,
            commit: parse(&bytes)?,
        })
    }
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct Identity {
    name: String,
    email: String,
}

/// In the form of RFC 3339; nothing for now.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct Dates {
    author: String,
    committer: String,
}

/// The account of somebody who makes a commit.
pub(super) fn account(viewer: &Viewer) -> Result<&User, ApiError> {
    let message = "only somebody with an account makes commits here";
    viewer.user().ok_or_else(|| ApiError::invalid(message))
}

impl CommitOptions {
    pub(super) fn read(
        self,
        state: &AppState,
        viewer: &Viewer,
        default_message: String,
    ) -> Result<NewCommit, ApiError> {
        let caller = signature(account(viewer)?, now(state));
        // Whoever is not named is the other one, or else the caller.
        let (author, committer) = (&self.author, &self.committer);
        let is_named = |who: &Identity| !who.name.is_empty() || !who.email.is_empty();
        let (author, committer) = match (is_named(author), is_named(committer)) {
            (true, false) => (author, author),
            (false, true) => (committer, committer),
            _ => (author, committer),
        };
        let author = person(author, &caller, &self.dates.author)?;
        let committer = person(committer, &caller, &self.dates.committer)?;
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
        let given = |text: String| Some(text).filter(|text| !text.is_empty());
        Ok(NewCommit {
            branch: given(self.branch),
            new_branch: given(self.new_branch),
            force: self.force_push,
            author,
            committer,
            message,
        })
    }
}

fn person(who: &Identity, caller: &Signature, date: &str) -> Result<Signature, ApiError> {
    let or = |text: &str, default: &[u8]| match text.trim() {
        "" => default.to_vec(),
        text => text.as_bytes().to_vec(),
    };
    let (time, offset_minutes) = match date {
        // The second is what clients in Go send for none.
        "" | "0001-01-01T00:00:00Z" => (caller.time, caller.offset_minutes),
        date => parse_rfc3339(date)
            .filter(|(time, _)| *time >= 0)
            .ok_or_else(|| {
                ApiError::invalid(
                    "dates are like 2025-01-31T12:00:00Z or end in +01:00, from 1970 on",
                )
            })?,
    };
    let is_clean = |text: &str| !text.contains(['<', '>', '\n', '\0']);
    if !is_clean(&who.name) || !is_clean(&who.email) {
        return Err(ApiError::invalid(
            "names and addresses have no \"<\", \">\" or line ends",
        ));
    }
    Ok(Signature {
        name: or(&who.name, &caller.name),
        email: or(&who.email, &caller.email),
        time,
        offset_minutes,
    })
}

/// The first commit of a new repository: a README that says what it is.
pub(crate) async fn initial_commit(
    state: &AppState,
    writer: &CommitWriter,
) -> Result<(), ApiError> {
    let (name, description) = (&writer.row.name, &writer.row.description);
    let mut text = format!("# {name}\n");
    if !description.is_empty() {
        text.push_str(&format!("\n{description}\n"));
    }
    let options = CommitOptions::default();
    let commit = options.read(state, &writer.viewer, "Initial commit".to_owned())?;
    let made = writer.make(move |context| {
        commit.make(context, |tree| {
            let content = text.clone().into_bytes();
            let readme = FileEdit {
                path: b"README.md".to_vec(),
                action: FileAction::Write { content },
                expected: None,
            };
            Ok(edit_files(context.draft, tree, vec![readme])?)
        })
    });
    made.await?;
    Ok(())
}
