//! The application's tables, as PostgreSQL's catalog describes them.

use std::collections::HashSet;
use std::sync::{Arc, PoisonError, RwLock};

use sqlx::{PgConnection, Row};

use crate::failure::ROW_SIZE_CONSTRAINT;

/// Reads the constraints once. With the statistics of a new database, a subquery would scan them for each table.
const TABLES: &str = "
WITH constraints AS MATERIALIZED (
    SELECT f.conrelid, bool_or(f.contype = 'p') AS has_key,
        array_agg(p.relname::text) FILTER (WHERE p.oid <> f.conrelid) AS parents,
        max(cardinality(f.conkey)) FILTER (WHERE f.conname::text = $1) AS checked
    FROM pg_constraint f LEFT JOIN pg_class p ON p.oid = f.confrelid GROUP BY f.conrelid
), keys AS MATERIALIZED (
    SELECT indrelid, array_agg(CASE WHEN indpred IS NULL THEN indkey::text ELSE '0' END) AS keys
    FROM pg_index WHERE indisunique GROUP BY indrelid
), tables AS (
    SELECT c.oid, c.relname::text AS name,
        array_agg(a.attname::text ORDER BY a.attnum) AS names,
        array_agg(format_type(a.atttypid, NULL) ORDER BY a.attnum) AS types,
        array_agg(a.attnotnull ORDER BY a.attnum) AS not_null,
        array_agg(a.attnum::text ORDER BY a.attnum) AS numbers
    FROM pg_class c JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
    WHERE c.relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'devflow')
        AND c.relkind = 'r' AND NOT starts_with(c.relname::text, '_devflow_')
    GROUP BY c.oid, c.relname
)
SELECT t.name, t.names, t.types, t.not_null, coalesce(k.has_key, false), coalesce(k.parents, '{}'), k.checked,
    t.numbers, coalesce(u.keys, '{}')
FROM tables t LEFT JOIN constraints k ON k.conrelid = t.oid LEFT JOIN keys u ON u.indrelid = t.oid ORDER BY t.oid";

/// All tables, each after those that it references, and otherwise in the order of their creation.
#[derive(Debug, Default)]
pub(crate) struct Catalog {
    pub(crate) tables: Vec<Table>,
    pub(crate) translations: crate::sql::Translations,
}

#[derive(Debug, Default)]
pub(crate) struct Table {
    pub(crate) name: String,
    pub(crate) columns: Vec<Column>,
    pub(crate) has_primary_key: bool,
    /// The columns of each unique index, or `None` if it has an expression or a condition.
    pub(crate) unique_keys: Vec<Option<Vec<String>>>,
    /// The other tables that its foreign keys point to.
    pub(crate) references: Vec<String>,
    /// The number of columns that its row size constraint counts.
    pub(crate) size_checked_columns: usize,
}

#[derive(Debug)]
pub(crate) struct Column {
    pub(crate) name: String,
    pub(crate) data_type: String,
    pub(crate) is_nullable: bool,
}

impl Catalog {
    pub(crate) async fn load(connection: &mut PgConnection) -> sqlx::Result<Self> {
        let query = sqlx::query(TABLES).bind(ROW_SIZE_CONSTRAINT);
        let mut pending = Vec::new();
        for row in query.fetch_all(connection).await? {
            let (names, types, not_null): (Vec<String>, Vec<String>, Vec<bool>) =
                (row.try_get(1)?, row.try_get(2)?, row.try_get(3)?);
            let (numbers, keys): (Vec<String>, Vec<String>) = (row.try_get(7)?, row.try_get(8)?);
            let name =
                |number: &str| Some(names[numbers.iter().position(|it| it == number)?].clone());
            let unique_keys = keys
                .iter()
                .map(|key| key.split(' ').map(name).collect())
                .collect();
            let columns = names.into_iter().zip(types).zip(not_null);
            let columns = columns.map(|((name, data_type), not_null)| Column {
                name,
                data_type,
                is_nullable: !not_null,
            });
            let checked: Option<i32> = row.try_get(6)?;
            pending.push(Table {
                name: row.try_get(0)?,
                columns: columns.collect(),
                has_primary_key: row.try_get(4)?,
                unique_keys,
                references: row.try_get(5)?,
                size_checked_columns: checked.unwrap_or(0).try_into().unwrap_or(0),
            });
        }
        // Object ids alone do not give the order: pg_restore creates tables alphabetically.
        let (mut catalog, mut listed) = (Self::default(), HashSet::new());
        while !pending.is_empty() {
            let is_listed = |name: &String| listed.contains(name);
            let next = pending
                .iter()
                .position(|t| t.references.iter().all(is_listed));
            let table = pending.remove(next.unwrap_or(0));
            listed.insert(table.name.clone());
            catalog.tables.push(table);
        }
        Ok(catalog)
    }

    pub(crate) fn table(&self, name: &str) -> Option<&Table> {
        let mut tables = self.tables.iter();
        tables.find(|table| table.name.eq_ignore_ascii_case(name))
    }
}

/// A process's copy of the catalog. An outdated copy can cost a query its index, but does not
/// change its result.
#[derive(Clone, Debug, Default)]
pub(crate) struct SharedCatalog(Arc<RwLock<Arc<Catalog>>>);

impl SharedCatalog {
    pub(crate) fn get(&self) -> Arc<Catalog> {
        Arc::clone(&self.0.read().unwrap_or_else(PoisonError::into_inner))
    }

    pub(crate) fn set(&self, catalog: Catalog) {
        *self.0.write().unwrap_or_else(PoisonError::into_inner) = Arc::new(catalog);
    }
}
