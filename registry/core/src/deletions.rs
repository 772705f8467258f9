//! Ending the undelete window of many packages and versions at once.

use domain::AccountId;
use platform_db::{DbError, SqlBuilder, Statement, sql};
use runtime::Timestamp;
use serde::{Deserialize, Serialize};

use crate::limits::EXPIRE_ROWS;
use crate::{Registry, search_text};

/// The tables with rows that can be restored, each with its columns for the package and the time of the deletion.
const TABLES: [(&str, &str, &str); 2] = [
    ("registry_packages", "id", "deleted"),
    ("registry_versions", "package_id", "changed"),
];

/// A selection of the packages and versions that can still be restored. A field without a value matches all.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Deletions {
    /// The owner.
    pub owner: Option<AccountId>,
    /// The stored package type.
    pub package_type: Option<String>,
    /// The stored package name, in any case.
    pub name: Option<String>,
    /// The earliest time of deletion.
    pub since: Option<Timestamp>,
    /// The latest time of deletion.
    pub until: Option<Timestamp>,
    /// The run of a retention rule that deleted them.
    pub retention_run: Option<i64>,
}

impl Deletions {
    /// Selects columns of the rows `d` whose undelete window lasts until `earliest_end` or later.
    fn select(
        &self,
        columns: &str,
        (table, package, time): (&str, &str, &str),
        earliest_end: Timestamp,
    ) -> SqlBuilder {
        let select = format!(
            "SELECT {columns} FROM {table} d CROSS JOIN registry_packages p ON p.id = d.{package} \
             WHERE d.purge_after >= $1 AND d.{time} + 0 >= $2 AND d.{time} + 0 <= $3"
        );
        let (since, until) = (
            self.since.unwrap_or_default(),
            self.until.unwrap_or(Timestamp(u64::MAX)),
        );
        let mut query = SqlBuilder::new(sql!(select, earliest_end, since, until));
        if let Some(owner) = self.owner {
            query.push(sql!("AND p.owner_id + 0 = $1", owner));
        }
        if let Some(package_type) = &self.package_type {
            query.push(sql!("AND p.type = $1", package_type));
        }
        if let Some(name) = &self.name {
            let name_key = search_text(name).to_lowercase();
            query.push(sql!("AND p.name_key = $1", name_key));
        }
        if let Some(run) = self.retention_run {
            query.push(match table {
                "registry_versions" => sql!("AND d.retention_run = $1", run),
                // No run deletes a package.
                _ => sql!("AND 1 = 0"),
            });
        }
        query
    }
}

impl Registry {
    /// Counts the selected packages, and the selected versions with their tags and parts.
    #[boxed::future]
    pub async fn count_deleted(&self, selection: &Deletions) -> Result<(u64, u64), DbError> {
        let start = Timestamp(self.db.now().0 + 1);
        let [packages, versions] = TABLES.map(|it| selection.select("count(*)", it, start).build());
        let packages = self.db.fetch_one(packages).await?;
        Ok((packages, self.db.fetch_one(versions).await?))
    }

    /// Makes a selection due for the purge job. The caller checks the permission.
    #[boxed::future]
    pub async fn end_undelete_windows(&self, selection: &Deletions) -> Result<(), DbError> {
        for table in TABLES {
            let mut start = Timestamp(self.db.now().0 + 1);
            loop {
                let page = selection
                    .select("d.id, d.purge_after", table, start)
                    .push(sql!("ORDER BY d.purge_after, d.id LIMIT $1", EXPIRE_ROWS))
                    .build();
                let rows: Vec<(i64, Timestamp)> = self.db.fetch_all(page).await?;
                let Some(&(_, last)) = rows.last() else {
                    break;
                };
                self.db
                    .execute(expire(table.0, &rows, (start, last)))
                    .await?;
                start = last;
            }
        }
        Ok(())
    }
}

/// Returns the statement that makes rows due, unless they were restored or deleted again after they were read.
///
/// The division gives a time in 1970 and keeps the order, so the purge job finds a tag next to the target that waits for it.
fn expire(
    table: &str,
    rows: &[(i64, Timestamp)],
    (first, last): (Timestamp, Timestamp),
) -> Statement {
    let update = format!(
        "UPDATE {table} SET purge_after = purge_after / 1000 WHERE purge_after + 0 >= $1 AND purge_after + 0 <= $2"
    );
    SqlBuilder::new(sql!(update, first, last))
        .push_in("AND id", rows.iter().map(|row| row.0))
        .build()
}
