use frontend_content::{
    Accounts, Commit, CommitDetails, Contents, FileCommit, RepoUrls, Revision, Verification,
    read_file,
};
use frontend_core::AppState;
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
        state: &AppState,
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
                Verification::read(services.objects, &tip)?,
            ))
        });
        let (files, commit, mut verification) = read.await?;
        // Only the site can have signed it, so no account is needed.
        let mut accounts = Accounts::load(state, &caller.viewer, Vec::new()).await?;
        accounts.verify(&mut verification, "").await?;
        let commit = commit.ok_or_else(ApiError::not_found)?;
        Ok(Self {
            files,
            commit: FileCommit::new(commit),
            verification,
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
