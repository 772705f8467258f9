use std::sync::Arc;

use axum::response::{IntoResponse, Response};
use domain::{Repository, Viewer};
use frontend_core::request::{NEVER, Pipe};
use git_services::{ArchiveOptions, Format};
use http::{HeaderValue, header};
use tokio::sync::{mpsc, oneshot};

use crate::content::{Revision, resolve_text};
use frontend_core::AppState;
use frontend_core::admission::{Cost, Tenant};
use frontend_core::error::error_chain;
use frontend_core::limits::{ARCHIVE_LEVEL, ARCHIVE_PIECES};
use frontend_core::request::{Peer, streaming_body};
use git_store::{CacheError, View, ViewError};

/// Which archive is asked for.
#[derive(Debug)]
pub(crate) struct Asked {
    pub(crate) revision: Revision,
    pub(crate) format: Format,
    pub(crate) paths: Vec<Vec<u8>>,
}

impl Asked {
    /// Reads `REVISION.EXTENSION`; `None` if there is no such format or revision.
    pub(crate) fn parse(view: &View, text: &str, paths: Vec<Vec<u8>>) -> Option<Self> {
        let (format, name) = Format::of_name(text)?;
        let revision = resolve_text(view, name)?;
        Some(Self {
            revision,
            format,
            paths,
        })
    }

    fn file_name(&self, row: &Repository) -> String {
        let mut name = format!("{}-{}", row.name, self.revision.name);
        name.push_str(self.format.extension());
        let is_plain =
            |byte: char| byte.is_ascii_alphanumeric() || matches!(byte, '.' | '-' | '_' | '+');
        name.replace(|byte| !is_plain(byte), "-")
    }
}

/// Streams an archive as it is made. It takes a turn of a fetch, as long as it lasts.
pub(crate) async fn archive(
    state: &Arc<AppState>,
    view: &View,
    row: &Repository,
    viewer: &Viewer,
    peer: Peer,
    asked: Asked,
) -> Result<Response, ArchiveFailure> {
    let cost = Cost::of_fetch(state.git.cache.stored_bytes(row.storage));
    let permit = state.fetches.enter(Tenant::of(viewer, peer), cost).await?;
    let objects = view.objects().await?;
    let mut options = ArchiveOptions::new(asked.format);
    options.prefix = format!("{}/", row.name).into_bytes();
    options.level = ARCHIVE_LEVEL;
    let disposition = format!("attachment; filename=\"{}\"", asked.file_name(row));
    options.paths = asked.paths;
    let (sender, mut pieces) = mpsc::channel(ARCHIVE_PIECES);
    let (done, end) = oneshot::channel();
    let tip = asked.revision.id;
    let make = move || {
        let mut pipe = Pipe(sender);
        let result = git_services::archive(&objects, &tip, &options, &mut pipe, &NEVER);
        if let Err(error) = &result {
            tracing::info!(error = %error_chain(error), "an archive was not sent");
        }
        // Nobody waits if the client is gone.
        let _gone = done.send(result);
    };
    state.runtime.tasks.blocking("archive", Box::new(make));
    let Some(first) = pieces.recv().await else {
        return Err(match end.await {
            Ok(Err(error)) => ViewError::Archive(error).into(),
            Ok(Ok(())) | Err(_) => ViewError::Cache(CacheError::ShuttingDown).into(),
        });
    };
    let whole = async move { matches!(end.await, Ok(Ok(()))) };
    let body = permit.hold_while_streaming(&state.runtime, streaming_body(first, pieces, whole));
    let mut response = body.into_response();
    let headers = response.headers_mut();
    let media_type = HeaderValue::from_static(asked.format.media_type());
    headers.insert(header::CONTENT_TYPE, media_type);
    if let Ok(disposition) = HeaderValue::from_str(&disposition) {
        headers.insert(header::CONTENT_DISPOSITION, disposition);
    }
    let control = HeaderValue::from_static("private, no-cache");
    headers.insert(header::CACHE_CONTROL, control);
    Ok(response)
}

/// Why there is no archive.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ArchiveFailure {
    /// It is not this one's turn.
    #[error(transparent)]
    Refused(#[from] frontend_core::admission::AdmissionError),
    /// The repository could not be looked into.
    #[error(transparent)]
    View(#[from] ViewError),
}

impl frontend_core::error::ToFailure for ArchiveFailure {
    fn failure(&self) -> domain::Failure {
        match self {
            Self::Refused(error) => error.failure(),
            Self::View(error) => error.failure(),
        }
    }
}
