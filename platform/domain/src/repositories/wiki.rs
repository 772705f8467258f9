//! The git repository of a wiki.
//!
//! A wiki has no row. Its id in the storage tier is derived from its repository's, and everything
//! else is the repository's own, so it follows a rename, a transfer, a change of visibility, a
//! deletion and a restore without any step, and no listing can contain it.

use git_id::{RefName, RefNameError};
use storage_node_api::RepositoryId;
use storage_node_api::order::Command;

use crate::permissions::Unit;
use crate::repositories::create::DEFAULT_BRANCH;
use crate::repositories::{ContentError, Repositories, Repository};
use crate::{CommitError, DbError, Failure};

/// The end of a wiki's name, which no other repository's name may have.
const WIKI_SUFFIX: &str = ".wiki";

/// Returns the repository's name in a git address without `.git`, and whether its wiki is meant.
pub fn split_wiki_name(name: &str) -> (&str, bool) {
    match name.split_at_checked(name.len().saturating_sub(WIKI_SUFFIX.len())) {
        Some((repository, suffix)) if suffix.eq_ignore_ascii_case(WIKI_SUFFIX) => {
            (repository, true)
        }
        _ => (name, false),
    }
}

/// An error from creating a wiki.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CreateWikiError {
    /// The repository's record could not be read, or is gone.
    #[error(transparent)]
    Content(#[from] ContentError),
    /// The wiki's record could not be written.
    #[error(transparent)]
    Commit(#[from] CommitError),
    /// The default branch has an invalid name.
    #[error(transparent)]
    Branch(#[from] RefNameError),
}

impl CreateWikiError {
    /// Classifies the error.
    pub fn failure(&self) -> Failure {
        match self {
            Self::Content(error) => error.failure(),
            Self::Commit(error) => error.failure(),
            Self::Branch(_) => Failure::Internal,
        }
    }
}

/// Maps a repository's storage id to its wiki's and back, within the slot. Stored data depends on
/// this mapping, so it must never change.
pub fn wiki_counterpart(mut id: RepositoryId) -> RepositoryId {
    for byte in &mut id.0[8..] {
        *byte = !*byte;
    }
    id
}

impl Repository {
    /// Returns its wiki, for the git store. It may not exist yet: see [`Repositories::ensure_wiki`].
    /// The key and the permissions are this repository's.
    #[must_use]
    pub fn wiki(&self) -> Self {
        if self.is_wiki() {
            return self.clone();
        }
        Self {
            name: format!("{}{WIKI_SUFFIX}", self.name),
            storage: wiki_counterpart(self.storage),
            fork_of: None,
            ..self.clone()
        }
    }

    /// Returns whether this is the result of [`Self::wiki`].
    pub fn is_wiki(&self) -> bool {
        self.name.ends_with(WIKI_SUFFIX)
    }

    /// Returns the unit whose permission governs its git content.
    pub fn git_unit(&self) -> Unit {
        match self.is_wiki() {
            true => Unit::Wiki,
            false => Unit::Code,
        }
    }
}

impl Repositories {
    /// Creates a repository's wiki, empty, unless it exists.
    #[boxed::future]
    pub async fn ensure_wiki(&self, repository: &Repository) -> Result<(), CreateWikiError> {
        let wiki = repository.wiki();
        match self.record(&wiki).await {
            Err(ContentError::Gone) => {}
            result => return Ok(result.map(drop)?),
        }
        let parent = wiki_counterpart(wiki.storage);
        let command = Command::CreateRepository {
            id: wiki.storage,
            hash: wiki.hash,
            head: RefName::branch(DEFAULT_BRANCH)?,
            domain: self.record_of(parent).await?.domain,
        };
        self.commits.commit(wiki.slot(), command).await?;
        // Erasing deletes the repository's record before the wiki's, so one of the two sides sees
        // the other.
        let result = self.record_of(parent).await;
        if matches!(result, Err(ContentError::Gone)) {
            self.delete_record(wiki.storage).await?;
        }
        Ok(result.map(drop)?)
    }

    /// Finds the wiki with this id in the storage tier. [`Self::by_storage`] finds no wikis.
    #[boxed::future]
    pub async fn wiki_by_storage(&self, id: RepositoryId) -> Result<Option<Repository>, DbError> {
        let found = self.by_storage(wiki_counterpart(id)).await?;
        Ok(found.as_ref().map(Repository::wiki))
    }

    /// Finds the repository or the wiki with this id in the storage tier.
    #[boxed::future]
    pub async fn code_or_wiki_by_storage(
        &self,
        id: RepositoryId,
    ) -> Result<Option<Repository>, DbError> {
        match self.by_storage(id).await? {
            None => self.wiki_by_storage(id).await,
            found => Ok(found),
        }
    }
}

#[cfg(test)]
mod tests {
    use storage_node_api::RepositoryId;

    use super::wiki_counterpart;

    #[test]
    fn the_stored_mapping_keeps_the_slot_and_is_its_own_inverse() {
        let id: RepositoryId = "000102030405060708090a0b0c0d0e0f".parse().unwrap();
        let wiki = wiki_counterpart(id);
        assert_eq!(wiki.to_string(), "0001020304050607f7f6f5f4f3f2f1f0");
        assert_eq!((wiki.slot(), wiki_counterpart(wiki)), (id.slot(), id));
    }
}
