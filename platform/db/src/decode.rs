//! Decoding rows through serde.
//!
//! A struct takes its fields by column name, a tuple by position, and any other type from a single
//! column. `Option` maps `NULL`, `bool` maps 0 and 1, and an enum without data maps its text.

use serde::de::value::{SeqDeserializer, StringDeserializer};
use serde::de::{
    DeserializeOwned, DeserializeSeed, Deserializer, Error, IntoDeserializer, MapAccess, Visitor,
};
use serde::forward_to_deserialize_any;
use storage_node_api::metadata::Value;

use crate::DbError;
use crate::sql_text::column_names;

/// Decodes the rows that the statement `sql` returned.
pub(crate) fn decode_rows<T: DeserializeOwned>(
    sql: &str,
    rows: Vec<Vec<Value>>,
) -> Result<Vec<T>, DbError> {
    let mut decoded = Vec::with_capacity(rows.len());
    for_each_row(sql, rows, &mut |row| match T::deserialize(row) {
        Ok(value) => {
            decoded.push(value);
            Ok(())
        }
        Err(error) => Err(error),
    })?;
    Ok(decoded)
}

fn for_each_row(
    sql: &str,
    rows: Vec<Vec<Value>>,
    decode: &mut dyn FnMut(Row<'_>) -> Result<(), DbError>,
) -> Result<(), DbError> {
    let names = &column_names(sql)?;
    for values in rows {
        if values.len() != names.len() {
            let (found, listed) = (values.len(), names.len());
            return Err(DbError::custom(format!(
                "the row has {found} columns, but the statement lists {listed}"
            )));
        }
        decode(Row { names, values })?;
    }
    Ok(())
}

/// Returns the only row, if any. More than one is an error.
pub(crate) fn at_most_one<T>(mut rows: Vec<T>) -> Result<Option<T>, DbError> {
    match rows.len() {
        0 | 1 => Ok(rows.pop()),
        count => Err(DbError::custom(format!("expected one row, found {count}"))),
    }
}

/// Returns the only row.
pub(crate) fn exactly_one<T>(rows: Vec<T>) -> Result<T, DbError> {
    at_most_one(rows)?.ok_or_else(|| DbError::custom("expected one row, found none"))
}

struct Row<'a> {
    names: &'a [Option<&'a str>],
    values: Vec<Value>,
}

impl Row<'_> {
    fn single_column(self) -> Result<Cell, DbError> {
        let count = self.values.len();
        let [value] = <[Value; 1]>::try_from(self.values)
            .map_err(|_| DbError::custom(format!("expected one column, found {count}")))?;
        Ok(Cell(value))
    }
}

macro_rules! forward_to_single_column {
    ($($method:ident)*) => {
        $(fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DbError> {
            self.single_column()?.$method(visitor)
        })*
    };
}

impl<'de> Deserializer<'de> for Row<'_> {
    type Error = DbError;

    forward_to_single_column! { deserialize_any deserialize_bool deserialize_option deserialize_seq }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DbError> {
        visitor.visit_map(Fields {
            names: self.names,
            values: self.values.into_iter(),
            next: 0,
        })
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, DbError> {
        self.deserialize_map(visitor)
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, DbError> {
        SeqDeserializer::new(self.values.into_iter().map(Cell)).deserialize_any(visitor)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, DbError> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, DbError> {
        self.single_column()?
            .deserialize_enum(name, variants, visitor)
    }

    forward_to_deserialize_any! {
        i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf unit unit_struct
        tuple_struct identifier ignored_any
    }
}

/// A row as a map from column names to values.
struct Fields<'a> {
    names: &'a [Option<&'a str>],
    values: std::vec::IntoIter<Value>,
    next: usize,
}

impl<'de> MapAccess<'de> for Fields<'_> {
    type Error = DbError;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, DbError> {
        match self.next_name()? {
            Some(name) => seed.deserialize(name.into_deserializer()).map(Some),
            None => Ok(None),
        }
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, DbError> {
        match seed.deserialize(self.next_cell()) {
            Err(error) => Err(self.name_column(error)),
            value => value,
        }
    }
}

impl Fields<'_> {
    fn next_name(&self) -> Result<Option<&str>, DbError> {
        match self.names.get(self.next) {
            Some(None) => Err(DbError::custom(format!(
                "column {} is an expression without a name: add `AS name`",
                self.next + 1
            ))),
            name => Ok(name.copied().flatten()),
        }
    }

    fn next_cell(&mut self) -> Cell {
        self.next += 1;
        Cell(self.values.next().unwrap_or(Value::Null))
    }

    /// Adds the name of the column that was read last to its error.
    fn name_column(&self, error: DbError) -> DbError {
        let name = self
            .names
            .get(self.next - 1)
            .copied()
            .flatten()
            .unwrap_or("?");
        match error {
            DbError::Decode(message) => DbError::Decode(format!("column `{name}`: {message}")),
            other => other,
        }
    }
}

/// The value of one column.
struct Cell(Value);

impl IntoDeserializer<'_, DbError> for Cell {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

impl<'de> Deserializer<'de> for Cell {
    type Error = DbError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DbError> {
        match self.0 {
            Value::Null => visitor.visit_unit(),
            Value::Integer(value) => visitor.visit_i64(value),
            Value::Text(text) => visitor.visit_string(text),
            Value::Blob(bytes) => visitor.visit_byte_buf(bytes),
        }
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DbError> {
        match self.0 {
            Value::Integer(value) => visitor.visit_bool(value != 0),
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DbError> {
        match self.0 {
            Value::Null => visitor.visit_none(),
            _ => visitor.visit_some(self),
        }
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DbError> {
        match self.0 {
            Value::Blob(bytes) => SeqDeserializer::new(bytes.into_iter()).deserialize_any(visitor),
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, DbError> {
        self.deserialize_seq(visitor)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, DbError> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, DbError> {
        match self.0 {
            Value::Text(text) => visitor.visit_enum(StringDeserializer::new(text)),
            _ => self.deserialize_any(visitor),
        }
    }

    forward_to_deserialize_any! {
        i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf unit unit_struct
        tuple_struct map struct identifier ignored_any
    }
}
