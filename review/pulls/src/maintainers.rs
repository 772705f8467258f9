//! Pushes by the maintainers of a base to the head branches of its pull requests in other repositories.

use std::collections::HashMap;

use async_trait::async_trait;
use domain::permissions::AccessLevel;
use domain::{AccountId, Action, DbError, Forge, Repository, RepositoryKey, Unit, Viewer};
use git_store::BranchDelegation;
use platform_db::{ReadPoint, sql};

use crate::limits::{DELEGATED_BRANCHES, FORK_DEPTH};
use crate::pull::OPEN_FROM;

/// Opens the head branches of pull requests with `allow_maintainer_edit` to the writers of their bases.
#[derive(Debug)]
pub(crate) struct MaintainerBranches(pub(crate) Forge);

#[async_trait]
impl BranchDelegation for MaintainerBranches {
    async fn branches(
        &self,
        viewer: &Viewer,
        repository: &Repository,
    ) -> Result<Vec<String>, DbError> {
        let forge = &self.0;
        // A job's token is confined to its repository.
        if viewer
            .user()
            .is_none_or(|user| user.job.is_some() || !repository.is_chosen_by(user))
            || repository.fork_of.is_none()
        {
            return Ok(Vec::new());
        }
        let select = format!(
            "SELECT p.head_branch, p.repository_id, i.author_id {OPEN_FROM} AND p.repository_id <> $1 \
             AND p.allow_maintainer_edit = 1 AND p.stop_reason IS NULL ORDER BY i.created DESC LIMIT $2"
        );
        let query = sql!(select, repository.key, DELEGATED_BRANCHES);
        let pulls: Vec<(String, RepositoryKey, AccountId)> = forge.db.fetch_all(query).await?;
        let (mut bases, mut authors, mut branches) = (HashMap::new(), HashMap::new(), Vec::new());
        for (branch, base, author) in pulls {
            let is_maintainer = match bases.get(&base) {
                Some(known) => *known,
                None => self.is_maintainer(viewer, base, repository.key).await?,
            };
            bases.insert(base, is_maintainer);
            if !is_maintainer {
                continue;
            }
            let may_write = match authors.get(&author) {
                Some(known) => *known,
                None => self.may_write(author, repository.key).await?,
            };
            authors.insert(author, may_write);
            branches.extend(may_write.then_some(branch));
        }
        Ok(branches)
    }
}

impl MaintainerBranches {
    /// Returns whether the viewer maintains the base, and the base is not a fork of `head` at any
    /// depth: a pull request that updates a fork must not open the upstream to that fork's owner.
    async fn is_maintainer(
        &self,
        viewer: &Viewer,
        base: RepositoryKey,
        head: RepositoryKey,
    ) -> Result<bool, DbError> {
        let repositories = &self.0.repositories;
        let Some(base) = repositories.by_key_as(viewer, base).await?.filter(|base| {
            base.allows(viewer, Action::Write, Unit::Code)
                && base.allows(viewer, Action::Read, Unit::Pulls)
        }) else {
            return Ok(false);
        };
        let mut parent = base.fork_of;
        for _ in 0..FORK_DEPTH {
            parent = match parent {
                None => return Ok(true),
                Some(key) if key == head => break,
                Some(key) => repositories.by_key(key).await?.and_then(|it| it.fork_of),
            };
        }
        Ok(false)
    }

    async fn may_write(&self, author: AccountId, key: RepositoryKey) -> Result<bool, DbError> {
        let Some(author) = self
            .0
            .accounts
            .by_id(author, ReadPoint::Linearizable)
            .await?
        else {
            return Ok(false);
        };
        let viewer = Viewer::with_password(author.clone());
        let found = self.0.repositories.by_key_as(&viewer, key).await?;
        Ok(
            found
                .is_some_and(|it| it.rights_of(&author).level_on(Unit::Code) >= AccessLevel::Write),
        )
    }
}
