//! The users who have access to a repository from any source, with their rights.

use platform_db::{DbError, SqlBuilder, sql};

use crate::accounts::{OWNER_COLUMNS, Owner, read_owner};
use crate::organizations::page_of_accounts;
use crate::permissions::RepositoryRole;
use crate::permissions::{ACCESS_IN_EFFECT, Rights};
use crate::repositories::{Repositories, Repository};
use crate::{AccountId, Page, Slice};

/// A filter on the users who have access. The default matches all.
#[derive(Clone, Copy, Debug, Default)]
pub struct GranteeFilter {
    /// Only this user.
    pub account: Option<AccountId>,
    /// The lowest role to list; without one, access to any unit counts.
    pub role: Option<RepositoryRole>,
    /// Only collaborators and the owning user.
    pub only_direct: bool,
    /// Only those who are neither the owner nor one of its members.
    pub only_outside: bool,
}

impl Repositories {
    /// Lists by name the active users who own a repository or have a grant on it that is in effect.
    #[boxed::future]
    pub async fn grantees(
        &self,
        repository: &Repository,
        filter: GranteeFilter,
        slice: Slice,
    ) -> Result<Page<(Owner, Rights)>, DbError> {
        let (owner, key) = (repository.owner.id, repository.key);
        let wanted = filter.role.map_or(Rights::READ, RepositoryRole::marks);
        let grants = format!(
            "FROM access a WHERE a.owner_id = $1 AND a.repository_id IN (0, $2) AND {ACCESS_IN_EFFECT}"
        );
        let from = format!(
            "FROM users u WHERE u.is_active = 1 AND (u.id IN (SELECT ALL $1 \
             UNION SELECT a.account_id {grants} AND (a.rights & $3) <> 0))"
        );
        let mut from = SqlBuilder::new(sql!(from, owner, key, wanted));
        if let Some(account) = filter.account {
            from.push(sql!("AND u.id = $1", account));
        }
        if filter.only_direct {
            let is_direct = "AND (u.id = $1 OR u.id IN \
                 (SELECT account_id FROM collaborators WHERE repository_id = $2))";
            from.push(sql!(is_direct, owner, key));
        }
        if filter.only_outside {
            let is_outside = "AND u.id <> $1 AND NOT EXISTS (SELECT 1 FROM organization_members m \
                 WHERE m.organization_id = $1 AND m.account_id = u.id)";
            from.push(sql!(is_outside, owner));
        }
        let Page { items, total } =
            page_of_accounts(&self.db, OWNER_COLUMNS, from.build(), slice, read_owner).await?;
        let query = format!("SELECT DISTINCT a.account_id, a.rights {grants}");
        let query = SqlBuilder::new(sql!(query, owner, key))
            .push_in("AND a.account_id", items.iter().map(|user| user.id))
            .build();
        let mut rows: Vec<(AccountId, Rights)> = self.db.fetch_all(query).await?;
        rows.push((owner, Rights::ALL));
        let with_rights = |user: Owner| {
            let own = rows.iter().filter(|(account, _)| *account == user.id);
            let rights: Rights = own.map(|(_, rights)| *rights).collect();
            (user, rights)
        };
        let items = items.into_iter().map(with_rights).collect();
        Ok(Page { items, total })
    }
}
