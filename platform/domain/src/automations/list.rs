//! Listing and counting automations. The caller checks that the viewer administers the place.

use platform_db::{DbError, Page, Slice, SqlBuilder, Statement, sql};
use runtime::Timestamp;
use serde::Deserialize;

use crate::automations::pause::{RESPONSIBLE, lost_authority, reason, tables};
use crate::automations::{Automations, Kind, Pause, Place};
use crate::{AccountId, RepositoryKey};

/// An automation with its present state.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Automation {
    /// Its id in its module.
    pub id: i64,
    /// Its kind.
    pub kind: Kind,
    /// Its destination or title.
    pub name: String,
    /// Its present owner, unless it belongs to the site.
    pub owner_id: Option<AccountId>,
    /// That owner's name.
    pub owner: Option<String>,
    /// Whether that owner is an organisation.
    pub is_of_organization: bool,
    /// Its repository, if it has one.
    pub repository_id: Option<RepositoryKey>,
    /// That repository's `owner/name`.
    pub repository: Option<String>,
    /// The name of the user who set it up, if known.
    pub creator: Option<String>,
    /// The user on whose rights it depends, if any.
    pub responsible_id: Option<AccountId>,
    /// That user's name.
    pub responsible: Option<String>,
    /// Why it is paused, if it is.
    pub pause: Option<Pause>,
    /// Whether a restore has paused it, even if `pause` names another reason.
    pub is_restored: bool,
    /// Whether it is a service token whose issuer could no longer issue it.
    pub needs_rotation: bool,
    /// When it was set up.
    pub created: Timestamp,
}

/// The automations to list. The default is all.
#[derive(Clone, Copy, Debug, Default)]
pub struct Filter<'a> {
    /// Only those for which the user of this name is responsible.
    pub responsible: Option<&'a str>,
    /// Only paused or only working ones.
    pub is_paused: Option<bool>,
}

/// A number of working automations of one kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
pub struct Tally {
    /// The user who is responsible for them.
    pub responsible_id: AccountId,
    /// Their kind.
    pub kind: Kind,
    /// Their number.
    pub total: u64,
}

/// Returns the `FROM` and `WHERE` of the automations in a place and below it, without those of deleted
/// repositories.
fn within(place: Place) -> Statement {
    let tables = tables(RESPONSIBLE);
    let from = format!(
        "FROM {tables} WHERE (au.repository_id = 0 AND au.kind <> 'service_token' \
         OR au_repo.state = 'active' \
         OR EXISTS (SELECT 1 FROM tokens t WHERE t.id = au.id))"
    );
    match place {
        Place::Site => sql!(from),
        Place::Repository(key) => sql!(format!("{from} AND au.repository_id = $1"), key),
        Place::Owner(id) => {
            // Release 1.1 stores a service token under the repository -1.
            let ids = "SELECT id FROM automations WHERE repository_id IN (-1, 0) AND owner_id = $1 \
                 UNION ALL SELECT x.id FROM repositories r \
                 JOIN automations x ON x.repository_id = r.id WHERE r.owner_id = $1";
            sql!(format!("{from} AND au.id IN ({ids})"), id)
        }
    }
}

fn select(place: Place) -> SqlBuilder {
    let mut query = SqlBuilder::new(sql!(format!(
        "SELECT au.id, au.kind, au.name, au_owner.id AS owner_id, au_owner.name AS owner, \
         COALESCE(au_owner.is_organization, 0) AS is_of_organization, au_repo.id AS repository_id, \
         au_owner.name || '/' || au_repo.name AS repository, \
         (SELECT c.name FROM users c WHERE c.id = au.creator_id) AS creator, au.responsible_id, \
         au_user.name AS responsible, {} AS pause, au.is_restored, au.created, \
         CASE WHEN au.kind = 'service_token' AND ({}) IS NOT NULL THEN 1 ELSE 0 END AS needs_rotation",
        reason(),
        lost_authority()
    )));
    query.push(within(place));
    query
}

impl Automations {
    /// Lists the automations in a place and below it, the oldest first.
    #[boxed::future]
    pub async fn list(
        &self,
        place: Place,
        filter: Filter<'_>,
        slice: Slice,
    ) -> Result<Page<Automation>, DbError> {
        let mut query = select(place);
        if let Some(name) = filter.responsible {
            // Text columns cannot hold a zero byte, and no name has a space.
            let key = name.trim().to_ascii_lowercase().replace('\0', " ");
            let is_named = "AND au.responsible_id = (SELECT id FROM users WHERE name_key = $1)";
            query.push(sql!(is_named, key));
        }
        if let Some(is_paused) = filter.is_paused {
            let test = if is_paused { "IS NOT NULL" } else { "IS NULL" };
            query.push(sql!(format!("AND ({}) {test}", reason())));
        }
        let query = query.push(sql!("ORDER BY au.created, au.id")).build();
        self.db.fetch_page(query, slice).await
    }

    /// Lists the automations in a place and below it that a restore has paused, the oldest first.
    #[boxed::future]
    pub async fn list_restored(
        &self,
        place: Place,
        slice: Slice,
    ) -> Result<Page<Automation>, DbError> {
        let rest = sql!("AND au.is_restored = 1 ORDER BY au.created, au.id");
        let query = select(place).push(rest).build();
        self.db.fetch_page(query, slice).await
    }

    /// Finds an automation in a place or below it.
    #[boxed::future]
    pub async fn find(&self, place: Place, id: i64) -> Result<Option<Automation>, DbError> {
        let query = select(place).push(sql!("AND au.id = $1", id)).build();
        self.db.fetch_optional(query).await
    }

    /// Finds those of a page of automations that exist.
    #[boxed::future]
    pub async fn by_ids(&self, ids: &[i64]) -> Result<Vec<Automation>, DbError> {
        let query = select(Place::Site).push_in("AND au.id", ids).build();
        self.db.fetch_all(query).await
    }

    /// Counts the working automations, in a place and below it, that depend on a page of users.
    #[boxed::future]
    pub async fn depending_on(
        &self,
        place: Place,
        users: &[AccountId],
    ) -> Result<Vec<Tally>, DbError> {
        let query = SqlBuilder::new(sql!("SELECT au.responsible_id, au.kind, count(*) AS total"))
            .push(within(place))
            .push_in("AND au.responsible_id", users)
            .push(sql!(format!("AND ({}) IS NULL", reason())))
            .push(sql!("GROUP BY au.responsible_id, au.kind ORDER BY au.kind"))
            .build();
        self.db.fetch_all(query).await
    }
}
