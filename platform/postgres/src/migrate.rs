//! Applies one migration inside a write transaction.

use sqlx::{AssertSqlSafe, Executor, PgConnection};
use storage_node_api::metadata::{ExecuteError, Migration, Statement};
use storage_node_metadata::limits::MAX_ROW_BYTES;

use crate::catalog::{Catalog, Table};
use crate::failure::{Failure, ROW_SIZE_CONSTRAINT};
use crate::sql::{self, Mode, quote};

/// Applies a migration unless it was applied before. After a refusal the caller must roll back.
pub(crate) async fn apply(
    connection: &mut PgConnection,
    module: Option<&str>,
    migration: &Migration,
) -> sqlx::Result<Result<Catalog, ExecuteError>> {
    let mut index = 0;
    match run(connection, module, migration, &mut index).await {
        Ok(catalog) => Ok(Ok(catalog)),
        Err(failure) => failure.into_refusal(index).map(Err),
    }
}

/// Keeps `index` at the statement that is running.
async fn run(
    connection: &mut PgConnection,
    module: Option<&str>,
    migration: &Migration,
    index: &mut usize,
) -> Result<Catalog, Failure> {
    if is_applied(connection, module, migration).await? {
        return Ok(Catalog::load(connection).await?);
    }
    let mut catalog = Catalog::default();
    let mut follows_index = false;
    for (position, statement) in sql::split(&migration.sql)?.iter().enumerate() {
        *index = position;
        // The translation of an index depends on which columns are nullable by now.
        if creates_index(statement) && !follows_index {
            catalog = Catalog::load(connection).await?;
        }
        follows_index = creates_index(statement);
        let translated = sql::translate(statement, Mode::Migration, &catalog)?;
        connection.execute(AssertSqlSafe(translated.sql)).await?;
    }
    let catalog = Catalog::load(connection).await?;
    for table in &catalog.tables {
        check_table(table).map_err(Failure::BadStatement)?;
        limit_row_size(connection, table).await?;
    }
    record(connection, module, migration).await?;
    Ok(catalog)
}

fn creates_index(statement: &Statement) -> bool {
    let sql = statement.sql.to_ascii_lowercase();
    sql.starts_with("create index") || sql.starts_with("create unique")
}

/// Fails if the migration was applied with another text, or does not follow the last one.
async fn is_applied(
    connection: &mut PgConnection,
    module: Option<&str>,
    migration: &Migration,
) -> Result<bool, Failure> {
    let applied = "SELECT number, text_hash FROM _devflow_migrations WHERE $1 IS NULL UNION ALL \
        SELECT number, text_hash FROM _devflow_module_migrations WHERE module = $1";
    let applied = sqlx::query_as(applied).bind(module).fetch_all(connection);
    let applied: Vec<(i64, Vec<u8>)> = applied.await?;
    let (number, last) = (i64::from(migration.number), applied.len());
    let message = match applied.iter().find(|(applied, _)| *applied == number) {
        Some((_, hash)) if *hash == migration.text_hash() => return Ok(true),
        Some(_) => "the migration was applied with another text".to_owned(),
        None if usize::try_from(number) == Ok(last + 1) => return Ok(false),
        None => format!("migration {number} does not follow {last}"),
    };
    Err(Failure::BadStatement(message))
}

async fn record(
    connection: &mut PgConnection,
    module: Option<&str>,
    migration: &Migration,
) -> sqlx::Result<()> {
    let insert = sqlx::query(match module {
        None => "INSERT INTO _devflow_migrations (number, name, text_hash) VALUES ($1, $2, $3)",
        Some(_) => {
            "INSERT INTO _devflow_module_migrations (number, name, text_hash, module, sql) \
             VALUES ($1, $2, $3, $4, $5)"
        }
    });
    let mut insert = insert
        .bind(i64::from(migration.number))
        .bind(&migration.name)
        .bind(migration.text_hash().to_vec());
    if let Some(module) = module {
        insert = insert.bind(module).bind(&migration.sql);
    }
    insert.execute(connection).await.map(drop)
}

fn check_table(table: &Table) -> Result<(), String> {
    let name = &table.name;
    for column in &table.columns {
        let (column, data_type) = (&column.name, column.data_type.as_str());
        if !["bigint", "text", "bytea"].contains(&data_type) {
            return Err(format!(
                "column {name}.{column} has the unportable type {data_type}"
            ));
        }
    }
    match table.has_primary_key {
        true => Ok(()),
        false => Err(format!("table {name} has no primary key")),
    }
}

/// Keeps every row small enough for one batch, without which it could not be restored.
async fn limit_row_size(connection: &mut PgConnection, table: &Table) -> sqlx::Result<()> {
    let columns = table.columns.iter();
    let sizes: Vec<String> = columns
        .filter(|column| column.data_type != "bigint")
        .map(|column| format!("coalesce(octet_length({}), 0)", quote(&column.name)))
        .collect();
    // Dropping a column drops the constraint, so the counts differ after every relevant change.
    if sizes.len() == table.size_checked_columns {
        return Ok(());
    }
    let alter = format!(
        "ALTER TABLE {} DROP CONSTRAINT IF EXISTS {ROW_SIZE_CONSTRAINT}, \
         ADD CONSTRAINT {ROW_SIZE_CONSTRAINT} CHECK ({} <= {MAX_ROW_BYTES}) NOT VALID",
        quote(&table.name),
        sizes.join(" + ")
    );
    connection.execute(AssertSqlSafe(alter)).await.map(drop)
}
