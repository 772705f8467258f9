//! Runs one statement and decodes its rows.

use futures_util::TryStreamExt;
use sqlx::postgres::{PgArguments, PgRow, PgValueRef};
use sqlx::query::Query;
use sqlx::{AssertSqlSafe, Either, Executor, PgConnection, Postgres, Row, ValueRef};
use storage_node_api::limits::MAX_ROWS;
use storage_node_api::metadata::{Rows, Value};

use crate::failure::Failure;
use crate::sql::Translated;

/// The size that SQLite's limits count for a value besides its contents.
const VALUE_OVERHEAD: usize = 16;

/// Runs a statement, and subtracts the size of its rows from `bytes_left`.
pub(crate) async fn run(
    connection: &mut PgConnection,
    statement: &Translated,
    params: &[Value],
    bytes_left: &mut usize,
) -> Result<Rows, Failure> {
    let skipped = statement.skipped_rows.as_ref();
    if let Some(skipped) = skipped.filter(|it| it.offered.is_none()) {
        connection.execute(bind(&skipped.sql, params)).await?;
    }
    let rows = fetch(connection, statement, params, bytes_left).await?;
    if let Some(skipped) = skipped.filter(|it| it.offered > Some(rows.changed)) {
        connection.execute(bind(&skipped.sql, params)).await?;
    }
    Ok(rows)
}

fn bind<'q>(sql: &str, params: &'q [Value]) -> Query<'q, Postgres, PgArguments> {
    let mut query = sqlx::query(AssertSqlSafe(sql));
    for param in params {
        query = match param {
            // The translation has no placeholder for it, so its type does not matter.
            Value::Null => query.bind(None::<i64>),
            Value::Integer(integer) => query.bind(*integer),
            Value::Text(text) => query.bind(text.as_str()),
            Value::Blob(bytes) => query.bind(bytes.as_slice()),
        };
    }
    query
}

async fn fetch(
    connection: &mut PgConnection,
    statement: &Translated,
    params: &[Value],
    bytes_left: &mut usize,
) -> Result<Rows, Failure> {
    let mut result = Rows::default();
    let mut stream = connection.fetch_many(bind(&statement.sql, params));
    while let Some(item) = stream.try_next().await? {
        match item {
            Either::Left(done) if statement.writes => result.changed = done.rows_affected(),
            Either::Left(_) => {}
            Either::Right(_) if result.rows.len() == MAX_ROWS => return Err(Failure::TooManyRows),
            Either::Right(row) => {
                let row = decode_row(&row)?;
                let left = bytes_left.checked_sub(row_size(&row));
                *bytes_left = left.ok_or(Failure::TooManyRows)?;
                result.rows.push(row);
            }
        }
    }
    if statement.writes {
        result.rows.sort_unstable();
    }
    Ok(result)
}

/// Returns the size of a row as the limits on results count it.
pub(crate) fn row_size(row: &[Value]) -> usize {
    let size = |value: &Value| match value {
        Value::Null | Value::Integer(_) => VALUE_OVERHEAD,
        Value::Text(text) => VALUE_OVERHEAD + text.len(),
        Value::Blob(bytes) => VALUE_OVERHEAD + bytes.len(),
    };
    row.iter().map(size).sum()
}

/// Decodes a row in the binary format.
pub(crate) fn decode_row(row: &PgRow) -> Result<Vec<Value>, Failure> {
    let unsupported = || Failure::BadStatement("a result is no integer, text or blob".to_owned());
    (0..row.len())
        .map(|index| decode(&row.try_get_raw(index)?).ok_or_else(unsupported))
        .collect()
}

fn decode(value: &PgValueRef<'_>) -> Option<Value> {
    const BOOL: u32 = 16;
    const BYTEA: u32 = 17;
    const INT8: u32 = 20;
    const INT2: u32 = 21;
    const INT4: u32 = 23;
    const TEXT: u32 = 25;
    const NUMERIC: u32 = 1700;

    if value.is_null() {
        return Some(Value::Null);
    }
    let bytes = value.as_bytes().ok()?;
    Some(match value.type_info().oid()?.0 {
        BOOL => Value::from(bytes != [0]),
        INT2 => Value::Integer(i16::from_be_bytes(bytes.try_into().ok()?).into()),
        INT4 => Value::Integer(i32::from_be_bytes(bytes.try_into().ok()?).into()),
        INT8 => Value::Integer(i64::from_be_bytes(bytes.try_into().ok()?)),
        NUMERIC => Value::Integer(decode_numeric(bytes)?),
        TEXT => Value::from(value.as_str().ok()?),
        BYTEA => Value::from(bytes),
        _ => return None,
    })
}

/// Decodes a `numeric`, the result type of `sum`, if it is a 64-bit integer. The format is a digit
/// count, the weight of the first digit, a sign, a display scale and the digits in base 10,000.
fn decode_numeric(bytes: &[u8]) -> Option<i64> {
    let ([_, weight, sign, _], digits) = bytes.as_chunks::<2>().0.split_first_chunk::<4>()?;
    let places = usize::try_from(i32::from(i16::from_be_bytes(*weight)) + 1).ok()?;
    if digits.len() > places {
        return None;
    }
    let mut magnitude = 0_i128;
    for place in 0..places {
        let digit = digits.get(place).copied().map_or(0, u16::from_be_bytes);
        magnitude = magnitude.checked_mul(10_000)?.checked_add(digit.into())?;
    }
    match u16::from_be_bytes(*sign) {
        0 => magnitude.try_into().ok(),
        0x4000 => (-magnitude).try_into().ok(),
        _ => None,
    }
}
