//! Binding the names that other tables show to have had a source, such as the audit log.
//!
//! Modules do so when a frontend starts, because a frontend of the previous release binds nothing.

use std::collections::{BTreeSet, HashSet};

use platform_db::{Batch, Db, DbError, SqlBuilder, Statement, sql};
use serde::de::DeserializeOwned;

use super::{Name, Source};

const ROWS_PER_PAGE: usize = 5000;
const NAMES_PER_BATCH: usize = 50;

/// Binds the names in the rows of an ordered query, unless they have or had a binding. They must be of one kind.
/// Of several rows for one name, the first counts.
pub async fn import<T: DeserializeOwned>(
    db: &Db,
    query: Statement,
    convert: impl Fn(T) -> Option<(Name, Source)>,
) -> Result<(), DbError> {
    let (mut found, mut seen) = (Vec::new(), HashSet::new());
    for offset in (0..usize::MAX).step_by(ROWS_PER_PAGE) {
        let page = SqlBuilder::new(query.clone())
            .push(sql!("LIMIT $1 OFFSET $2", ROWS_PER_PAGE, offset))
            .build();
        let rows: Vec<T> = db.fetch_all(page).await?;
        let is_last = rows.len() < ROWS_PER_PAGE;
        let names = rows.into_iter().filter_map(&convert);
        found.extend(names.filter(|(name, _)| seen.insert(name.clone())));
        if is_last {
            break;
        }
    }
    bind_new(db, &found).await
}

#[boxed::future]
async fn bind_new(db: &Db, found: &[(Name, Source)]) -> Result<(), DbError> {
    for group in found.chunks(NAMES_PER_BATCH) {
        let select = "SELECT kind, scope_id, type, name_key FROM name_bindings WHERE kind = $1";
        let scopes = BTreeSet::from_iter(group.iter().map(|(name, _)| name.scope_id));
        let types = BTreeSet::from_iter(group.iter().map(|(name, _)| &name.package_type));
        let query = SqlBuilder::new(sql!(select, group[0].0.kind))
            .push_in("AND scope_id", scopes)
            .push_in("AND type", types)
            .push_in("AND name_key", group.iter().map(|(name, _)| &name.key))
            .build();
        let known: Vec<Name> = db.fetch_all(query).await?;
        let mut batch = Batch::new();
        for (name, source) in group {
            if !known.contains(name) {
                batch.push(name.insert(source, "DO NOTHING"));
            }
        }
        if !batch.is_empty() {
            db.execute(batch).await?;
        }
    }
    Ok(())
}
