//! Applies path filters to the files that a push or a pull request changes.

use ci_workflow::filter::Filter;
use git_id::ObjectId;
use git_pack::ReadError;
use git_services::{LogOptions, Services};
use git_store::{View, ViewError};

use crate::limits::{DIFF_COMMITS, DIFF_FILES, DIFF_TIMEOUT};

/// The changes that lead to a commit.
#[derive(Clone, Debug)]
pub(crate) struct Diff {
    pub(crate) start: Start,
    pub(crate) tip: ObjectId,
}

#[derive(Clone, Debug)]
pub(crate) enum Start {
    /// The merge base of a pull request.
    MergeBase(ObjectId),
    /// The previous tip of a pushed branch, also if the push was forced.
    Previous(ObjectId),
    /// For a new branch, the parent of the oldest commit that these tips do not reach.
    Branches(Vec<ObjectId>),
}

impl Diff {
    /// Returns for each filter whether it accepts a changed file. The list is empty if the changes are
    /// too large or cannot be read, and then every workflow runs.
    pub(crate) async fn passes(
        self,
        view: &View,
        filters: Vec<Option<Filter>>,
    ) -> Result<Vec<bool>, ViewError> {
        let read = view.run_with_timeout(DIFF_TIMEOUT, move |services| {
            let Some(paths) = self.paths(services)? else {
                return Ok(Vec::new());
            };
            let accepts = |filter: &Filter| paths.iter().any(|path| filter.accepts(path));
            Ok(Vec::from_iter(
                filters
                    .iter()
                    .map(|filter| filter.as_ref().is_none_or(accepts)),
            ))
        });
        match read.await {
            Err(ViewError::TimedOut | ViewError::TooLarge(_) | ViewError::Read(_)) => {
                Ok(Vec::new())
            }
            result => result,
        }
    }

    /// Lists the changed files, a renamed one by both names, unless a limit is exceeded.
    fn paths(self, services: &dyn Services) -> Result<Option<Vec<String>>, ReadError> {
        let commit = |id| {
            services
                .objects()
                .commit(&id)?
                .ok_or(ReadError::Missing { id, referrer: None })
        };
        let tip = self.tip;
        let pushed = |not| {
            services.log(
                &tip,
                &LogOptions {
                    not,
                    limit: DIFF_COMMITS,
                    ..LogOptions::default()
                },
            )
        };
        let start = match self.start {
            Start::MergeBase(base) => Some(base),
            Start::Previous(old) if pushed(vec![old])?.more => return Ok(None),
            Start::Previous(old) => Some(old),
            Start::Branches(tips) => {
                let log = pushed(tips)?;
                match log.commits.last() {
                    _ if log.more => return Ok(None),
                    Some(oldest) => commit(*oldest)?.parents.first().copied(),
                    None => Some(tip),
                }
            }
        };
        let before = start.map(commit).transpose()?.map(|commit| commit.tree);
        let changes =
            services.first_changes(before.as_ref(), Some(&commit(tip)?.tree), DIFF_FILES + 1)?;
        let paths = changes
            .iter()
            .map(|change| String::from_utf8_lossy(change.path()).into_owned());
        Ok((changes.len() <= DIFF_FILES).then(|| paths.collect()))
    }
}
