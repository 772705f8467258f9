//! Creates the schema `devflow` and its internal tables.

use sqlx::{Executor, Row};

use crate::DatabaseUrl;
use crate::connect::{ConnectError, Connection, LOCK_WRITES, READ_COMMITTED};

const CONTENTS: &str = "SELECT count(n.oid) > 0, count(c.oid) > 0, \
    count(*) FILTER (WHERE c.relname = '_devflow_requests') > 0, \
    count(*) FILTER (WHERE c.relname = '_devflow_outcomes') > 0, \
    count(*) FILTER (WHERE c.relname = '_devflow_forwarded') > 0 \
    FROM pg_namespace n LEFT JOIN pg_class c ON c.relnamespace = n.oid \
    WHERE n.nspname = 'devflow'";

/// Creates what is missing of the internal tables.
pub(crate) async fn prepare(
    connection: &mut Connection,
    url: &DatabaseUrl,
) -> Result<(), ConnectError> {
    let failed = |error| ConnectError::failed(url, &error);
    match create_schema(connection).await.map_err(failed)? {
        true => Ok(()),
        false => Err(ConnectError::ForeignTables(url.to_string())),
    }
}

/// Returns false if the schema belongs to another program.
async fn create_schema(connection: &mut Connection) -> sqlx::Result<bool> {
    // If nothing is missing, a remote frontend must start without the lock.
    let found = connection.raw.fetch_one(CONTENTS).await?;
    if found.try_get(3)? && found.try_get(4)? {
        return Ok(true);
    }
    connection.begin(READ_COMMITTED, LOCK_WRITES).await?;
    let raw = &mut connection.raw;
    let (has_schema, has_tables, is_ours, has_outcomes, can_forward): (
        bool,
        bool,
        bool,
        bool,
        bool,
    ) = sqlx::query_as(CONTENTS).fetch_one(&mut *raw).await?;
    let is_usable = is_ours || !has_tables;
    if !has_schema {
        raw.execute("CREATE SCHEMA devflow").await?;
    }
    if !has_tables {
        raw.execute(include_str!("setup.sql")).await?;
    }
    if is_usable && !has_outcomes {
        raw.execute(include_str!("batches.sql")).await?;
    }
    if is_usable && !can_forward {
        raw.execute(include_str!("forward.sql")).await?;
    }
    connection.commit().await?;
    Ok(is_usable)
}
