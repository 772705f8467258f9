use frontend_content::{
    Commit, CommitDetails, Contents, FileCommit, RepoUrls, Revision, Verification, read_file,
};
use frontend_core::api::ApiError;
use git_store::{CommitWriter, RefUpdate, View};
use serde::Serialize;
use utoipa::ToSchema;

use crate::api::changes::caller::Caller;

/// The result of changing one file. `content` is null if no file remains.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct FileResponse {
    content: Option<Contents>,
    commit: FileCommit,
    verification: Verification,
}

/// The result of changing several files. Deleted files are null.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct FilesResponse {
    files: Vec<Option<Contents>>,
    commit: FileCommit,
    verification: Verification,
}

impl FilesResponse {
    /// Reads the new commit and the state of the given files in it.
    pub(super) async fn read(
        caller: &Caller,
        writer: &CommitWriter,
        update: &RefUpdate,
        paths: Vec<String>,
    ) -> Result<Self, ApiError> {
        let Some(tip) = update.new else {
            return Err(ApiError::not_found());
        };
        let urls = RepoUrls::new(caller.base.as_str(), &writer.repository.full_name());
        let view = View::open(&writer.store, &writer.repository).await?;
        let revision = Revision::of_ref(view.refs(), &update.name, tip, tip);
        let read = view.run(move |services| {
            let mut files = Vec::with_capacity(paths.len());
            for path in paths {
                files.push(read_file(services, &revision, &urls, path)?);
            }
            Ok((
                files,
                Commit::read(services, &tip, &urls, CommitDetails::NONE)?,
            ))
        });
        let (files, commit) = read.await?;
        let commit = commit.ok_or_else(ApiError::not_found)?;
        Ok(Self {
            files,
            commit: FileCommit::new(commit),
            // The server does not sign its commits.
            verification: Verification::unsigned(),
        })
    }

    /// Converts this into the response for a change of one file.
    pub(super) fn into_single(mut self) -> FileResponse {
        FileResponse {
            content: self.files.pop().flatten(),
            commit: self.commit,
            verification: self.verification,
        }
    }
}
