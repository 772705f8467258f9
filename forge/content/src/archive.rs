use std::sync::Arc;

use axum::response::{IntoResponse, Response};
use domain::audit::Event;
use domain::{Failure, Repository, Viewer};
use frontend_core::AppState;
use frontend_core::admission::{AdmissionError, Cost, Tenant};
use frontend_core::error::{ToFailure, error_chain};
use frontend_core::limits::{ARCHIVE_LEVEL, ARCHIVE_PIECES};
use frontend_core::request::{NEVER, Peer, Pipe, streaming_body};
use git_services::{ArchiveOptions, Format};
use git_store::{CacheError, View, ViewError};
use http::{HeaderValue, header};
use tokio::sync::{mpsc, oneshot};

use crate::revision::{Expected, Revision, RevisionError};

/// The revision, format and paths of a requested archive.
#[derive(Debug)]
pub struct ArchiveRequest {
    revision: Revision,
    format: Format,
    paths: Vec<Vec<u8>>,
    /// The top directory; by default the repository's name.
    directory: Option<String>,
}

impl ArchiveRequest {
    /// Requests all files of a revision, below a top directory of this name.
    pub fn in_directory(revision: Revision, format: Format, directory: String) -> Self {
        Self {
            revision,
            format,
            paths: Vec::new(),
            directory: Some(directory),
        }
    }

    /// Resolves `REVISION.EXTENSION`.
    #[boxed::future]
    pub async fn resolve(
        view: &View,
        text: &str,
        paths: Vec<Vec<u8>>,
    ) -> Result<Self, RevisionError> {
        let parsed = Format::of_name(text.trim_end_matches('/'));
        let (format, name) = parsed.ok_or_else(|| RevisionError::NotFound(text.to_owned()))?;
        Ok(Self {
            revision: Revision::resolve(view, name, Expected::Tree).await?,
            format,
            paths,
            directory: None,
        })
    }

    fn file_name(&self, repo: &Repository) -> String {
        let mut name = format!("{}-{}", repo.name, self.revision.short_name());
        name.push_str(self.format.extension());
        let is_plain = |character: char| {
            character.is_ascii_alphanumeric() || matches!(character, '.' | '-' | '_' | '+')
        };
        name.replace(|character| !is_plain(character), "-")
    }
}

/// Streams an archive while it is built, holding a fetch permit until the end.
#[boxed::future]
pub async fn stream_archive(
    state: &Arc<AppState>,
    view: &View,
    repo: &Repository,
    viewer: &Viewer,
    peer: Peer,
    request: ArchiveRequest,
) -> Result<Response, ArchiveError> {
    let cost = Cost::of_fetch(state.git.cache.stored_bytes(repo.storage));
    let permit = state.fetches.enter(Tenant::of(viewer, peer), cost).await?;
    let objects = view.objects().await?;
    let mut options = ArchiveOptions::new(request.format);
    let directory = request.directory.as_ref().unwrap_or(&repo.name);
    options.prefix = format!("{directory}/").into_bytes();
    options.level = ARCHIVE_LEVEL;
    options.context = view.format_context();
    let disposition = format!("attachment; filename=\"{}\"", request.file_name(repo));
    options.paths = request.paths;
    let (sender, mut chunks) = mpsc::channel(ARCHIVE_PIECES);
    let (done, outcome) = oneshot::channel();
    let tip = request.revision.id;
    let build = move || {
        let mut pipe = Pipe(sender);
        let result = git_services::archive(&objects, &tip, &options, &mut pipe, &NEVER);
        if let Err(error) = &result {
            tracing::info!(error = %error_chain(error), "archive download failed");
        }
        // The receiver is gone if the client has disconnected.
        let _unsent = done.send(result);
    };
    state.runtime.tasks.blocking("archive", Box::new(build));
    let Some(first) = chunks.recv().await else {
        return Err(match outcome.await {
            Ok(Err(error)) => ViewError::Archive(error).into(),
            Ok(Ok(())) | Err(_) => ViewError::Cache(CacheError::ShuttingDown).into(),
        });
    };
    let event = Event::for_git("git.archive", repo, viewer, Some(peer.0));
    let event = event.detail("ref", request.revision.short_name());
    state.forge.audit.record(event.detail("object", tip));
    let is_complete = async move { matches!(outcome.await, Ok(Ok(()))) };
    let body =
        permit.hold_while_streaming(&state.runtime, streaming_body(first, chunks, is_complete));
    let mut response = body.into_response();
    let headers = response.headers_mut();
    let media_type = HeaderValue::from_static(request.format.media_type());
    headers.insert(header::CONTENT_TYPE, media_type);
    if let Ok(disposition) = HeaderValue::from_str(&disposition) {
        headers.insert(header::CONTENT_DISPOSITION, disposition);
    }
    let control = HeaderValue::from_static("private, no-cache");
    headers.insert(header::CACHE_CONTROL, control);
    Ok(response)
}

/// An error that prevents an archive download from starting.
#[derive(Debug, thiserror::Error)]
pub enum ArchiveError {
    /// Admission control rejected the request.
    #[error(transparent)]
    Admission(#[from] AdmissionError),
    /// The repository could not be read.
    #[error(transparent)]
    View(#[from] ViewError),
}

impl ToFailure for ArchiveError {
    fn failure(&self) -> Failure {
        match self {
            Self::Admission(error) => error.failure(),
            Self::View(error) => error.failure(),
        }
    }
}
