//! A pull request as a diff or as a series of patches.

use domain::Repository;
use frontend_content::{CommitPatch, PatchFormat, format_diff};
use git_store::View;

use crate::analysis::read_commit;
use crate::error::Result;
use crate::limits::{PATCH_BYTES, PATCH_COMMITS};
use crate::{Pull, PullError, Pulls};

impl Pulls {
    /// Formats a pull request for `git apply` or `git am`. Send it with `CommitPatch::response`.
    #[boxed::future]
    pub async fn patch(
        &self,
        repository: &Repository,
        pull: &Pull,
        format: PatchFormat,
    ) -> Result<Vec<u8>> {
        let (view, analysis) = (
            View::open(&self.state().git, repository).await?,
            pull.analysis.clone(),
        );
        let read = view.run(move |services| {
            if format == PatchFormat::Diff {
                let before = read_commit(services, &analysis.merge_base)?.tree;
                return format_diff(
                    services,
                    Some(&before),
                    &read_commit(services, &analysis.head)?.tree,
                );
            }
            let (commits, mut series) = (analysis.commit_ids(services)?, Vec::new());
            if commits.len() > PATCH_COMMITS {
                return Ok(None);
            }
            for id in commits.iter().rev() {
                // Like git format-patch, leave out merges.
                if read_commit(services, id)?.parents.len() > 1 {
                    continue;
                }
                match CommitPatch::read(services, id, format)? {
                    CommitPatch::Text(text) if series.len() + text.len() <= PATCH_BYTES => {
                        series.extend(text)
                    }
                    _ => return Ok(None),
                }
            }
            Ok(Some(series))
        });
        read.await?.ok_or(PullError::TooLarge)
    }
}
