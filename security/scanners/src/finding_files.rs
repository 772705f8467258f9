//! The files of a secret finding, for a purge that names it.

use async_trait::async_trait;
use domain::Repository;
use frontend_core::content_purge::FindingSource;
use git_id::ObjectId;
use git_pack::{Objects, ReadError};
use git_store::View;
use platform_jobs::JobError;
use review_findings::FindingId;
use scan_core::{Category, Finding, TextFile};

use crate::commits::FILE_BYTES;
use crate::history::SCAN_TIMEOUT;
use crate::{SecurityModule, rules};

fn blob_at(objects: &Objects, commit: &str, path: &str) -> Result<Option<ObjectId>, ReadError> {
    let commit = commit.parse().ok().map(|id| objects.commit(&id));
    let Some(commit) = commit.transpose()?.flatten() else {
        return Ok(None);
    };
    let entry = objects.entry_at_path(&commit.tree, path.as_bytes())?;
    Ok(entry.map(|entry| entry.id))
}

#[async_trait]
impl FindingSource for SecurityModule {
    async fn files(&self, repository: &Repository, id: i64) -> Result<Vec<ObjectId>, JobError> {
        let finding = self.findings.get(repository.key, FindingId(id)).await?;
        let Some(finding) = finding.filter(|it| it.category == Category::Secret) else {
            return Ok(Vec::new());
        };
        let git = &self.findings.state.git;
        let rules = rules::compile(&self.findings.policy(repository).await?)?;
        let versions = git.find_files(repository, &finding.path).await?;
        let view = View::open(git, repository).await?;
        let search = view.run_with_timeout(SCAN_TIMEOUT, move |services| {
            let (objects, path) = (services.objects, &finding.path);
            let secrets_of = |id: &ObjectId| -> Result<Vec<Finding>, ReadError> {
                let is_small = objects.header(id)?.is_some_and(|it| it.size <= FILE_BYTES);
                let blob = is_small.then(|| objects.read(id)).transpose()?.flatten();
                let Some(text) = blob.and_then(|it| TextFile::decode(path, &it.data).ok()) else {
                    return Ok(Vec::new());
                };
                let secrets = rules.find(&text, services.cancel);
                Ok(secrets.ok_or(ReadError::Cancelled)?.into_findings())
            };
            // The reported version counts even if another tool found the secret. Its line gives the fingerprint after a rename.
            let reported = blob_at(objects, &finding.commit_sha, path)?;
            let mut fingerprints = vec![finding.fingerprint.clone()];
            if let Some(id) = &reported {
                let on_line = secrets_of(id)?
                    .into_iter()
                    .filter(|it| it.line == finding.line);
                fingerprints.extend(on_line.map(|it| it.fingerprint()));
            }
            let mut files = Vec::new();
            for id in versions {
                let is_same = |it: &Finding| fingerprints.contains(&it.fingerprint());
                if reported == Some(id) || secrets_of(&id)?.iter().any(is_same) {
                    files.push(id);
                }
            }
            Ok(files)
        });
        Ok(search.await?)
    }
}
