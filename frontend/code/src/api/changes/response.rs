use git_id::ObjectId;
use serde::Serialize;

use super::caller::Caller;
use crate::api::contents::file_at;
use crate::api::model::{Addresses, Commit, CommitMeta, CommitUser, Contents, Verification};
use crate::content::Revision;
use frontend_core::api::ApiError;
use git_store::{CommitWriter, RefUpdate, View};

/// A commit that was made for a client.
#[derive(Clone, Debug, Serialize)]
pub(super) struct MadeCommit {
    url: String,
    sha: String,
    created: String,
    html_url: String,
    author: CommitUser,
    committer: CommitUser,
    parents: Vec<CommitMeta>,
    message: String,
    tree: CommitMeta,
}

/// One changed file, gone or there.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct FileAnswer {
    content: Option<Contents>,
    commit: MadeCommit,
    verification: Verification,
}

/// Several changed files; nothing in the place of those that are gone.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct FilesAnswer {
    files: Vec<Option<Contents>>,
    commit: MadeCommit,
    verification: Verification,
}

impl FilesAnswer {
    /// Reads what a change made of these files.
    pub(super) async fn read(
        caller: &Caller,
        writer: &CommitWriter,
        update: &RefUpdate,
        paths: Vec<String>,
    ) -> Result<Self, ApiError> {
        let Some(tip) = update.new else {
            return Err(ApiError::not_found());
        };
        let addresses = Addresses::new(caller.base.as_str(), &writer.row.full_name());
        let revision = Revision {
            name: update.name.as_branch().unwrap_or_default().to_owned(),
            kind: Some("branch"),
            id: tip,
            tip,
        };
        let view = View::open(&writer.store, &writer.row).await?;
        let read = view.work(move |services| {
            let mut files = Vec::with_capacity(paths.len());
            for path in paths {
                files.push(file_at(services, &revision, &addresses, path)?);
            }
            Ok((files, Commit::read(services.objects, &tip, &addresses)?))
        });
        let (files, commit) = read.await?;
        let commit = commit.ok_or_else(ApiError::not_found)?;
        let (commit, verification) = MadeCommit::of(commit, &tip);
        Ok(Self {
            files,
            commit,
            verification,
        })
    }

    /// The answer to a change of one file.
    pub(super) fn one(mut self) -> FileAnswer {
        FileAnswer {
            content: self.files.pop().flatten(),
            commit: self.commit,
            verification: self.verification,
        }
    }
}

impl MadeCommit {
    fn of(commit: Commit, id: &ObjectId) -> (Self, Verification) {
        let content = commit.commit;
        let made = Self {
            url: commit.url,
            sha: id.to_string(),
            created: commit.created,
            html_url: commit.html_url,
            author: content.author,
            committer: content.committer,
            parents: commit.parents,
            message: content.message,
            tree: content.tree,
        };
        (made, content.verification)
    }
}
