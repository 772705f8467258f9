//! The files that an account has marked as viewed.

use std::collections::HashMap;

use domain::{Repository, Viewer};
use frontend_content::decode_path;
use git_id::ObjectId;
use git_services::FileChange;
use platform_db::sql;
use review_pulls::Pull;
use sha2::{Digest, Sha256};
use tracker_core::{Kind, authorize_participant};

use crate::error::{Result, ReviewError};
use crate::limits::VIEWED_FILES;
use crate::span::changed_files;
use crate::{Reviews, Span};

/// One account's marks on a pull request.
#[derive(Clone, Debug, Default)]
pub struct ViewedFiles(HashMap<String, String>);

impl ViewedFiles {
    /// Returns whether a file was marked in this [version](file_version).
    pub fn contains(&self, path: &str, version: &str) -> bool {
        !self.0.is_empty()
            && self
                .0
                .get(&path_hash(path))
                .is_some_and(|marked| marked == version)
    }
}

/// Names the state in which a change leaves a file.
pub fn file_version(change: &FileChange) -> String {
    let after = change.after.as_ref();
    after.map_or_else(String::new, |file| {
        format!("{:o} {}", file.mode.bits(), file.id)
    })
}

/// Paths can be longer than PostgreSQL's index entries.
fn path_hash(path: &str) -> String {
    hex::encode(Sha256::digest(path))
}

impl Reviews {
    /// Returns the viewer's marks.
    #[boxed::future]
    pub async fn viewed_files(&self, viewer: &Viewer, pull: &Pull) -> Result<ViewedFiles> {
        let Some(account) = viewer.account() else {
            return Ok(ViewedFiles::default());
        };
        let query = "SELECT path_hash, version FROM review_viewed_files WHERE issue_id = $1 AND account_id = $2 LIMIT $3";
        let rows: Vec<(String, String)> = self
            .db()
            .fetch_all(sql!(query, pull.issue.id, account, VIEWED_FILES))
            .await?;
        Ok(ViewedFiles(rows.into_iter().collect()))
    }

    /// Lists the paths and versions of the files that a span changes.
    pub(crate) async fn file_versions(
        &self,
        repository: &Repository,
        span: Span,
    ) -> Result<Vec<(String, String)>> {
        let files = self
            .read_git(repository, move |services| changed_files(services, span))
            .await?;
        Ok(files
            .iter()
            .map(|change| (decode_path(change.path()), file_version(change)))
            .collect())
    }

    /// Marks a file as viewed in the state that it has at `commit`, by default the head, or removes the mark.
    #[boxed::future]
    pub async fn set_viewed(
        &self,
        viewer: &Viewer,
        repository: &Repository,
        pull: &Pull,
        (path, commit): (&str, Option<ObjectId>),
        is_viewed: bool,
    ) -> Result<()> {
        let account = authorize_participant(viewer, repository, Kind::Pull)?;
        let (issue, hash) = (pull.issue.id, path_hash(path));
        let delete = "DELETE FROM review_viewed_files WHERE issue_id = $1 AND account_id = $2 AND path_hash = $3";
        let mut statement = sql!(delete, issue, account, hash);
        if is_viewed {
            let span = self.span_at(repository, pull, commit).await?;
            let files = self.file_versions(repository, span).await?;
            let Some((_, version)) = files.iter().find(|(changed, _)| changed == path) else {
                return Err(ReviewError::invalid(
                    "path",
                    format!("`path`: the pull request does not change {path:?}"),
                ));
            };
            statement = sql!(
                "INSERT INTO review_viewed_files (id, repository_id, issue_id, account_id, path_hash, version) \
                 VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT (issue_id, account_id, path_hash) DO UPDATE SET version = $6",
                self.db().new_id(),
                repository.key,
                issue,
                account,
                hash,
                version
            );
        }
        self.db().execute(statement).await?;
        Ok(())
    }
}
