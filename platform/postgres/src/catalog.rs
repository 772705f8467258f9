//! The application's tables, as PostgreSQL's catalog describes them.

use std::sync::{Arc, PoisonError, RwLock};

use sqlx::{PgConnection, Row};

use crate::failure::ROW_SIZE_CONSTRAINT;

const TABLES: &str = "
SELECT c.relname::text,
    array_agg(a.attname::text ORDER BY a.attnum),
    array_agg(format_type(a.atttypid, NULL) ORDER BY a.attnum),
    array_agg(a.attnotnull ORDER BY a.attnum),
    EXISTS (SELECT 1 FROM pg_constraint WHERE conrelid = c.oid AND contype = 'p'),
    ARRAY(SELECT p.relname::text FROM pg_constraint f JOIN pg_class p ON p.oid = f.confrelid
          WHERE f.conrelid = c.oid AND p.oid <> c.oid),
    (SELECT cardinality(conkey) FROM pg_constraint WHERE conrelid = c.oid AND conname::text = $1)
FROM pg_class c JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
WHERE c.relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'devflow')
    AND c.relkind = 'r' AND NOT starts_with(c.relname::text, '_devflow_')
GROUP BY c.oid, c.relname ORDER BY c.oid";

/// All tables, each after those that it references, and otherwise in the order of their creation.
#[derive(Debug, Default)]
pub(crate) struct Catalog {
    pub(crate) tables: Vec<Table>,
}

#[derive(Debug, Default)]
pub(crate) struct Table {
    pub(crate) name: String,
    pub(crate) columns: Vec<Column>,
    pub(crate) has_primary_key: bool,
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
                references: row.try_get(5)?,
                size_checked_columns: checked.unwrap_or(0).try_into().unwrap_or(0),
            });
        }
        // Object ids alone do not give the order: pg_restore creates tables alphabetically.
        let mut catalog = Self::default();
        while !pending.is_empty() {
            let is_listed = |name: &String| catalog.table(name).is_some();
            let next = pending
                .iter()
                .position(|t| t.references.iter().all(is_listed));
            catalog.tables.push(pending.remove(next.unwrap_or(0)));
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
