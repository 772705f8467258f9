//! The repositories whose code a viewer may read. Nothing here is cached.

use std::collections::HashMap;
use std::sync::Arc;

use domain::permissions::{authorize_account_permission, listed_owners, readable_repositories};
use domain::tokens::{Level, TokenPermission};
use domain::{Access, Action, Forge, Repository, RepositoryKey, Unit, Viewer};
use platform_db::{SqlBuilder, sql};
use search_index::Source;

use crate::limits::LIST_PAGE;
use crate::{Scope, SearchError};

/// The id, the full name, the origin, the time of archiving and the stars.
type Row = (i64, String, Option<i64>, Option<i64>, i64);

/// Refuses credentials that may read no code at all.
pub(crate) fn check(viewer: &Viewer) -> Result<(), SearchError> {
    match authorize_account_permission(viewer, Level::Read, TokenPermission::Contents) {
        Access::Forbidden(reason) => Err(SearchError::Forbidden(reason)),
        _ => Ok(()),
    }
}

/// Lists the repositories of a scope by rank: forks and archived ones last, then by stars and name.
pub(crate) async fn sources(
    forge: &Forge,
    viewer: &Viewer,
    scope: Scope,
) -> Result<Vec<Source>, SearchError> {
    let mut all: Vec<Row> = Vec::new();
    loop {
        let select = format!(
            "SELECT r.id, u.name_key || '/' || r.name_key AS full_name, r.fork_of, r.archived, \
             r.star_count FROM repositories r JOIN users u ON u.id = r.owner_id \
             WHERE r.state || '' = 'active' AND r.id > $1 AND {} AND",
            listed_owners(viewer)
        );
        let mut query = SqlBuilder::new(sql!(select, all.last().map_or(-1, |row| row.0)));
        query.push(readable_repositories(viewer, Unit::Code));
        match scope {
            Scope::Site => &mut query,
            Scope::Owner(owner) => query.push(sql!("AND r.owner_id = $1", owner)),
            Scope::Repository(key) => query.push(sql!("AND r.id = $1", key)),
        };
        query.push(sql!(format!("ORDER BY r.id LIMIT {LIST_PAGE}")));
        let page: Vec<Row> = forge.db.fetch_all(query.build()).await?;
        let is_last = page.len() < LIST_PAGE;
        all.extend(page);
        if is_last {
            break;
        }
    }
    let rank = |row: &Row| (row.2.is_some(), row.3.is_some(), -row.4);
    all.sort_unstable_by(|one, other| rank(one).cmp(&rank(other)).then(one.1.cmp(&other.1)));
    let sources = all.into_iter().map(|row| Source {
        id: row.0,
        name: row.1,
        is_fork: row.2.is_some(),
        is_archived: row.3.is_some(),
    });
    Ok(sources.collect())
}

/// Loads the repositories of a page of results, and decides about each of them again.
pub(crate) async fn load(
    forge: &Forge,
    viewer: &Viewer,
    mut keys: Vec<RepositoryKey>,
) -> Result<HashMap<i64, Arc<Repository>>, SearchError> {
    keys.sort_unstable();
    keys.dedup();
    let mut found = forge.repositories.visible(viewer, &keys).await?;
    found.retain(|repository| repository.allows(viewer, Action::Read, Unit::Code));
    Ok(found
        .into_iter()
        .map(|it| (it.key.0, Arc::new(it)))
        .collect())
}
