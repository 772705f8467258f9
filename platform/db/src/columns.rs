//! Decoding rows by position.

use runtime::Timestamp;
use storage_node_api::metadata::Value;

use crate::DbError;

/// A row that is read column by column. New code decodes by name: see [`Db::fetch_all`](crate::Db::fetch_all).
#[derive(Debug)]
pub struct Columns {
    values: std::vec::IntoIter<Value>,
    next: usize,
}

impl Columns {
    pub(crate) fn new(row: Vec<Value>) -> Self {
        Self {
            values: row.into_iter(),
            next: 0,
        }
    }

    fn value(&mut self) -> Value {
        self.next += 1;
        self.values.next().unwrap_or(Value::Null)
    }

    fn bad(&self) -> DbError {
        DbError::Decode(format!("column {} has an unexpected value", self.next - 1))
    }

    /// Reads the next column as an integer.
    pub fn integer(&mut self) -> Result<i64, DbError> {
        self.value().as_integer().ok_or_else(|| self.bad())
    }

    /// Reads the next column as an integer and converts it with `parse`.
    pub fn parsed_integer<T>(
        &mut self,
        parse: impl FnOnce(i64) -> Option<T>,
    ) -> Result<T, DbError> {
        let number = self.integer()?;
        parse(number).ok_or_else(|| self.bad())
    }

    /// Reads the next column as an integer or `NULL`.
    pub fn optional_integer(&mut self) -> Result<Option<i64>, DbError> {
        match self.value() {
            Value::Null => Ok(None),
            Value::Integer(value) => Ok(Some(value)),
            _ => Err(self.bad()),
        }
    }

    /// Reads the next column as a boolean.
    pub fn boolean(&mut self) -> Result<bool, DbError> {
        self.integer().map(|value| value != 0)
    }

    /// Reads the next column as a timestamp.
    pub fn time(&mut self) -> Result<Timestamp, DbError> {
        let millis = self.integer()?;
        u64::try_from(millis).map(Timestamp).map_err(|_| self.bad())
    }

    /// Reads the next column as a timestamp or `NULL`.
    pub fn optional_time(&mut self) -> Result<Option<Timestamp>, DbError> {
        let Some(millis) = self.optional_integer()? else {
            return Ok(None);
        };
        u64::try_from(millis)
            .map(|millis| Some(Timestamp(millis)))
            .map_err(|_| self.bad())
    }

    /// Reads the next column as text.
    pub fn text(&mut self) -> Result<String, DbError> {
        match self.value() {
            Value::Text(text) => Ok(text),
            _ => Err(self.bad()),
        }
    }

    /// Reads the next column as text or `NULL`.
    pub fn optional_text(&mut self) -> Result<Option<String>, DbError> {
        match self.value() {
            Value::Null => Ok(None),
            Value::Text(text) => Ok(Some(text)),
            _ => Err(self.bad()),
        }
    }

    /// Reads the next column as text and converts it with `parse`.
    pub fn parsed<T>(&mut self, parse: impl FnOnce(&str) -> Option<T>) -> Result<T, DbError> {
        let text = self.text()?;
        parse(&text).ok_or_else(|| self.bad())
    }
}
