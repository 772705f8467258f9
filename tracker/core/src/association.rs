//! The association of authors with a repository.

use std::collections::HashMap;

use domain::permissions::Rights;
use domain::repositories::RepositoryVisibility;
use domain::{AccountId, DbError, Repository, RepositoryKey, Unit, Viewer};
use platform_db::{sql, text_enum};
use serde::Deserialize;

use crate::limits::ROWS_PER_QUERY;
use crate::query::{concat, distinct, is_in};
use crate::{Tracker, is_insider};

text_enum! {
    /// The closest tie of an account to a repository. The names are GitHub's.
    pub enum Association {
        /// It owns the repository.
        Owner = "OWNER",
        /// It is a member of the organisation that owns it.
        Member = "MEMBER",
        /// It was granted access.
        Collaborator = "COLLABORATOR",
        /// One of its pull requests was merged.
        Contributor = "CONTRIBUTOR",
        /// None of these.
        None = "NONE",
    }
}

/// Associations by repository and account.
#[derive(Clone, Debug, Default)]
pub struct Associations(HashMap<(RepositoryKey, AccountId), Association>);

impl Associations {
    /// Returns the association of an account.
    pub fn get(&self, repository: RepositoryKey, account: AccountId) -> Association {
        let found = self.0.get(&(repository, account));
        found.copied().unwrap_or(Association::None)
    }
}

/// `$1` is the right of membership, and `$2` the right to write pull requests.
const SELECT: &str = "SELECT r.id AS repository, u.id AS account, \
    (SELECT count(*) FROM access a WHERE a.account_id = u.id AND a.owner_id = r.owner_id \
    AND (a.rights & $1) <> 0) AS is_member, \
    (SELECT count(*) FROM organization_members m WHERE m.organization_id = r.owner_id \
    AND m.account_id = u.id AND m.is_public = 1) AS is_public, \
    (SELECT count(*) FROM collaborators c WHERE c.repository_id = r.id \
    AND c.account_id = u.id) AS is_collaborator, \
    (SELECT count(*) FROM access a WHERE a.account_id = u.id AND a.owner_id = r.owner_id \
    AND a.repository_id IN (0, r.id) AND (a.rights & $2) <> 0) AS is_writer, \
    CASE WHEN EXISTS (SELECT 1 FROM issues i WHERE i.author_id = u.id AND i.is_pull = 1 \
    AND i.is_closed = 1 AND i.repository_id = r.id AND i.merged IS NOT NULL) \
    THEN 1 ELSE 0 END AS has_merged FROM repositories r CROSS JOIN users u WHERE r.id";

#[derive(Deserialize)]
struct Ties {
    repository: RepositoryKey,
    account: AccountId,
    is_member: bool,
    is_public: bool,
    is_collaborator: bool,
    is_writer: bool,
    has_merged: bool,
}

impl Ties {
    /// Outsiders learn of public memberships and of writers, as they do elsewhere.
    fn seen_by(&self, viewer: &Viewer, repository: &Repository) -> Association {
        let sees_all = repository.visibility == RepositoryVisibility::Private
            || is_insider(viewer, repository);
        if self.account == repository.owner.id {
            Association::Owner
        } else if self.is_member && (self.is_public || sees_all) {
            Association::Member
        } else if self.is_writer || (self.is_collaborator && sees_all) {
            Association::Collaborator
        } else if self.has_merged {
            Association::Contributor
        } else {
            Association::None
        }
    }
}

impl Tracker {
    /// Loads the associations of authors with repositories that the caller may read.
    #[boxed::future]
    pub async fn associations(
        &self,
        viewer: &Viewer,
        authors: &[(&Repository, AccountId)],
    ) -> Result<Associations, DbError> {
        let pairs = distinct(authors.iter().map(|it| (it.0.key, it.1)));
        let select = sql!(SELECT, Rights::MEMBER, Rights::to_write(Unit::Pulls));
        let mut found = HashMap::new();
        for pairs in pairs.chunks(ROWS_PER_QUERY) {
            let query = concat([
                is_in(select.clone(), distinct(pairs.iter().map(|it| it.0))),
                is_in(sql!("AND u.id"), distinct(pairs.iter().map(|it| it.1))),
            ]);
            for ties in self.db.fetch_all::<Ties>(query).await? {
                if let Some((repository, _)) = authors.iter().find(|it| it.0.key == ties.repository)
                {
                    found.insert(
                        (ties.repository, ties.account),
                        ties.seen_by(viewer, repository),
                    );
                }
            }
        }
        Ok(Associations(found))
    }
}
