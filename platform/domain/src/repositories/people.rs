//! Who has access to a repository, with which rights and from where.

use platform_db::{DbError, SqlBuilder, sql};

use crate::accounts::{USER_COLUMNS, read_user};
use crate::organizations::page_of_accounts;
use crate::permissions::table::{COLLABORATION, INSTALLATION, MEMBERSHIP};
use crate::permissions::{ACCESS_IN_EFFECT, AccessLevel, Grant, Rights};
use crate::repositories::{Repositories, Repository};
use crate::{AccountId, Page, Slice, TeamId, User};

/// A reason for which a user has rights on a repository.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AccessSource {
    /// The user owns the repository or its organisation.
    Ownership,
    /// The user administers the site.
    SiteAdministration,
    /// The base permission of the organisation's members.
    BasePermission,
    /// The user is a collaborator.
    Collaboration,
    /// The user is in this team or in one of its descendants.
    Team(TeamId),
    /// The user is the account of an installed app.
    Installation,
    /// The repository's visibility.
    Visibility,
}

/// One user's access to a repository.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PersonAccess {
    /// The user.
    pub user: User,
    /// The rights that the user has now, as every request computes them.
    pub rights: Rights,
    /// What each source grants, the highest level first.
    pub sources: Vec<(AccessSource, Rights)>,
    /// Whether grants are withheld until the user sets up two-factor authentication.
    pub is_withheld: bool,
}

/// The rows of `access` that apply to the repository `$2` of the owner `$1`.
const GRANTS: &str = "FROM access a WHERE a.owner_id = $1 AND a.repository_id IN (0, $2)";

type GrantRow = (AccountId, i64, Rights, bool);

impl Repositories {
    /// Lists by name the users who own a repository or have a grant on it.
    #[boxed::future]
    pub async fn people(
        &self,
        repository: &Repository,
        slice: Slice,
    ) -> Result<Page<PersonAccess>, DbError> {
        let from = format!(
            "FROM users u WHERE u.is_organization + 0 = 0 AND (u.id IN (SELECT ALL $1 \
             UNION SELECT a.account_id {GRANTS} AND (a.rights & $3) <> 0))"
        );
        let from = sql!(from, repository.owner.id, repository.key, Rights::READ);
        let Page { items, total } =
            page_of_accounts(&self.db, USER_COLUMNS, from, slice, read_user).await?;
        let items = self.access_of(repository, items).await?;
        Ok(Page { items, total })
    }

    /// Returns the access of each of a page of users.
    #[boxed::future]
    pub async fn access_of(
        &self,
        repository: &Repository,
        users: Vec<User>,
    ) -> Result<Vec<PersonAccess>, DbError> {
        let select = format!(
            "SELECT a.account_id, a.source_id, a.rights, \
             CASE WHEN {ACCESS_IN_EFFECT} THEN 1 ELSE 0 END AS is_in_effect {GRANTS}"
        );
        let query = SqlBuilder::new(sql!(select, repository.owner.id, repository.key))
            .push_in("AND a.account_id", users.iter().map(|user| user.id))
            .push(sql!("ORDER BY a.source_id"))
            .build();
        let rows: Vec<GrantRow> = self.db.fetch_all(query).await?;
        let describe = |user| PersonAccess::new(repository, user, &rows);
        Ok(users.into_iter().map(describe).collect())
    }
}

impl PersonAccess {
    fn new(repository: &Repository, user: User, rows: &[GrantRow]) -> Self {
        let rows = || rows.iter().filter(|row| row.0 == user.id);
        let rights_with = |granted: Rights| {
            let as_user = Repository {
                grant: Grant::new(user.id, granted),
                ..repository.clone()
            };
            as_user.rights_of(&user).only_if(user.is_active)
        };
        let granted: Rights = rows().filter(|row| row.3).map(|row| row.2).collect();
        let mut sources: Vec<(AccessSource, Rights)> = Vec::new();
        if user.id == repository.owner.id {
            sources.push((AccessSource::Ownership, Rights::ALL));
        }
        for &(_, source, rights, _) in rows() {
            let source = match source {
                // The role and the team "Owners" both say so.
                _ if rights.contains(Rights::OWN) => AccessSource::Ownership,
                MEMBERSHIP => AccessSource::BasePermission,
                COLLABORATION => AccessSource::Collaboration,
                INSTALLATION => AccessSource::Installation,
                team => AccessSource::Team(TeamId(team)),
            };
            match sources.iter_mut().find(|(known, _)| *known == source) {
                Some((_, sum)) => *sum = *sum | rights,
                None => sources.push((source, rights)),
            }
        }
        let membership = Rights::MEMBER.only_if(granted.contains(Rights::MEMBER));
        if user.is_admin {
            sources.push((AccessSource::SiteAdministration, Rights::ALL));
        } else if user.id != repository.owner.id {
            sources.push((AccessSource::Visibility, rights_with(membership)));
        }
        sources.retain(|(_, rights)| rights.level() > AccessLevel::None);
        sources.sort_by_key(|(_, rights)| std::cmp::Reverse((rights.level(), rights.role())));
        let (rights, is_withheld) = (rights_with(granted), rows().any(|row| !row.3));
        Self {
            user,
            rights,
            sources,
            is_withheld,
        }
    }
}
