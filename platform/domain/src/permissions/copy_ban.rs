//! The policy `forbid_private_forks`: no copy of a repository that is not public leaves its owner.
//!
//! A ban also covers the forks of that repository and what was generated from it. Everything that makes
//! a copy, or gives one to others, calls [`Repositories::check_copy`].

use platform_db::{DbError, Statement, sql};
use serde::Deserialize;

use crate::accounts::Visibility;
use crate::policy::PolicyError;
use crate::repositories::RepositoryVisibility;
use crate::{AccountId, Action, Repositories, Repository, RepositoryKey, Unit, Viewer};

/// Where the content of a repository is about to go.
#[derive(Clone, Copy, Debug)]
pub enum Destination<'a> {
    /// Into a fork.
    Fork,
    /// Into a new repository of this owner and visibility, by a template, an import or a pull mirror.
    Repository(AccountId, RepositoryVisibility),
    /// To another server, by a push mirror that this viewer sets up.
    Remote(&'a Viewer),
    /// To this owner, with the repository itself.
    Transfer(AccountId),
    /// To a wider audience, because this viewer changes the repository's visibility.
    Audience(Option<&'a Viewer>, RepositoryVisibility),
}

/// A repository that is not public and is the source or one of its ancestors.
#[derive(Debug, Deserialize)]
struct Ancestor {
    id: RepositoryKey,
    owner_id: AccountId,
    owner_visibility: Visibility,
    is_private: bool,
    is_internal: bool,
    repository_forbids: bool,
    owner_forbids: bool,
}

const ANCESTORS: &str = "WITH RECURSIVE lineage (id) AS (SELECT CAST($1 AS BIGINT) UNION SELECT COALESCE(\
     (SELECT COALESCE(r.fork_of, r.template_id, r.origin_id) FROM repositories r WHERE r.id = l.id), \
     (SELECT COALESCE(d.fork_of, d.template_id, d.origin_id) FROM removed_repositories d WHERE d.id = l.id)) \
     FROM lineage l WHERE l.id IS NOT NULL) \
     SELECT r.id, r.owner_id, u.visibility AS owner_visibility, r.is_private, r.is_internal, \
     r.forbids_forks AS repository_forbids, COALESCE(o.forbid_private_forks, 0) AS owner_forbids \
     FROM repositories r JOIN users u ON u.id = r.owner_id LEFT JOIN organizations o ON o.id = r.owner_id \
     WHERE r.id IN (SELECT id FROM lineage) AND (r.is_private = 1 OR u.visibility <> 'public')";

impl Ancestor {
    /// Returns whether a ban of this ancestor keeps the content of `source` from a destination.
    fn bars(&self, source: &Repository, destination: Destination<'_>) -> bool {
        let is_source = self.id == source.key;
        let is_wider = |visibility| {
            visibility < RepositoryVisibility::from_flags(self.is_private, self.is_internal)
        };
        // Those who could lift the ban may publish what their organisation has.
        let is_owner = |viewer: &Viewer| {
            source.owner.id == self.owner_id && source.allows(viewer, Action::Own, Unit::Code)
        };
        match destination {
            Destination::Fork => true,
            Destination::Repository(owner, visibility) => {
                owner != self.owner_id || is_wider(visibility)
            }
            Destination::Remote(viewer) => !is_owner(viewer),
            Destination::Transfer(owner) => !is_source && owner != self.owner_id,
            Destination::Audience(viewer, visibility) => {
                let is_elsewhere = source.owner.id != self.owner_id;
                !is_source
                    && !viewer.is_some_and(is_owner)
                    && (is_wider(visibility)
                        || is_elsewhere && self.owner_visibility != Visibility::Public)
            }
        }
    }
}

impl Repositories {
    /// Fails if a policy of the site, or of the repository, its owner or their counterparts among its
    /// ancestors, keeps its content from a destination.
    #[boxed::future]
    pub async fn check_copy(
        &self,
        source: &Repository,
        destination: Destination<'_>,
    ) -> Result<(), PolicyError> {
        if source.is_public() {
            return Ok(());
        }
        let site_forbids = self.policies.site.get().forbid_private_forks;
        let ancestors: Vec<Ancestor> = self.db.fetch_all(sql!(ANCESTORS, source.key)).await?;
        for ancestor in ancestors.iter().filter(|it| it.bars(source, destination)) {
            let levels = [
                (site_forbids, "site"),
                (ancestor.repository_forbids, "repository"),
                (ancestor.owner_forbids, "organisation"),
            ];
            if let Some((_, level)) = levels.into_iter().find(|(forbids, _)| *forbids) {
                return Err(match destination {
                    Destination::Fork => PolicyError::Fork(level),
                    _ => PolicyError::Copy(level),
                });
            }
        }
        Ok(())
    }

    /// Records that a new repository is a copy of another, so that a ban of that one covers it.
    #[boxed::future]
    pub async fn record_copy(
        &self,
        source: &Repository,
        copy: RepositoryKey,
    ) -> Result<(), DbError> {
        if !source.is_public() {
            self.db.execute(Self::mark_copy(source.key, copy)).await?;
        }
        Ok(())
    }

    /// Returns the statement of [`Self::record_copy`], for a source that is not public.
    pub fn mark_copy(source: RepositoryKey, copy: RepositoryKey) -> Statement {
        sql!(
            "UPDATE repositories SET template_id = $1 WHERE id = $2",
            source,
            copy
        )
    }
}
