//! Reads and writes JSON within a budget.
//!
//! Workflows rely on GitHub's `fromJSON` accepting single quotes, names without quotes, trailing commas,
//! comments and line breaks in strings, so the reader accepts them too.

use std::io;
use std::sync::Arc;

use super::budget::{Budget, VALUE_BYTES};
use super::{ExpressionError, MAX_VALUE_DEPTH, fail};
use crate::value::parse_number;
use crate::{Object, Value};

/// Writes a value as indented JSON.
pub(super) fn write(value: &Value, budget: &mut Budget) -> Result<String, ExpressionError> {
    let mut writer = Writer {
        bytes: Vec::new(),
        budget,
    };
    match serde_json::to_writer_pretty(&mut writer, value) {
        Ok(()) => Ok(String::from_utf8_lossy(&writer.bytes).into_owned()),
        Err(error) => fail(error.to_string()),
    }
}

struct Writer<'a> {
    bytes: Vec<u8>,
    budget: &'a mut Budget,
}

impl io::Write for Writer<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.budget.spend(bytes.len()).map_err(io::Error::other)?;
        self.bytes.extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Reads one value. NUL, which cannot be stored or passed to a process, becomes U+FFFD.
pub(super) fn read(text: &str, budget: &mut Budget) -> Result<Value, ExpressionError> {
    let mut reader = Reader {
        text,
        rest: text.trim_start_matches('\u{feff}'),
        budget,
    };
    reader.skip_space();
    if reader.rest.is_empty() {
        return fail("the argument of `fromJSON` is empty");
    }
    let value = reader.value(0)?;
    reader.skip_space();
    if reader.rest.is_empty() {
        Ok(value)
    } else {
        reader.expected("the end")
    }
}

struct Reader<'a> {
    text: &'a str,
    rest: &'a str,
    budget: &'a mut Budget,
}

impl<'a> Reader<'a> {
    fn value(&mut self, depth: usize) -> Result<Value, ExpressionError> {
        if depth > MAX_VALUE_DEPTH {
            return fail(format!(
                "the JSON is nested more than {MAX_VALUE_DEPTH} levels deep"
            ));
        }
        self.budget.spend(VALUE_BYTES)?;
        if self.eat('[') {
            let items = self.list(']', |reader| reader.value(depth + 1))?;
            return Ok(Value::Array(Arc::new(items)));
        }
        if self.eat('{') {
            let entries =
                self.list('}', |reader| Ok((reader.name()?, reader.value(depth + 1)?)))?;
            return Ok(Value::Object(Arc::new(Object::from_iter(entries))));
        }
        if let Some(text) = self.string()? {
            return Ok(text.into());
        }
        let word = self.word();
        let value = match (word, parse_number(word)) {
            ("null", _) => Value::Null,
            ("true" | "false", _) => Value::Bool(word == "true"),
            (_, Some(number)) => Value::Number(number),
            _ => return self.expected("a value"),
        };
        self.rest = &self.rest[word.len()..];
        Ok(value)
    }

    fn list<T>(
        &mut self,
        end: char,
        item: impl Fn(&mut Self) -> Result<T, ExpressionError>,
    ) -> Result<Vec<T>, ExpressionError> {
        self.budget.spend(4 * VALUE_BYTES)?;
        let mut items = Vec::new();
        while !self.eat(end) {
            items.push(item(self)?);
            if !self.eat(',') && !self.rest.starts_with(end) {
                return self.expected(&format!("`,` or `{end}`"));
            }
        }
        Ok(items)
    }

    /// Reads the name of a property and the colon after it.
    fn name(&mut self) -> Result<String, ExpressionError> {
        self.budget.spend(2 * VALUE_BYTES)?;
        let name = match (self.string()?, self.word()) {
            (Some(name), _) => name,
            (None, "") => return self.expected("a name"),
            (None, word) => {
                self.rest = &self.rest[word.len()..];
                word.to_owned()
            }
        };
        if self.eat(':') {
            Ok(name)
        } else {
            self.expected("`:`")
        }
    }

    /// Reads a string if one comes next.
    fn string(&mut self) -> Result<Option<String>, ExpressionError> {
        let Some(quote) = ['"', '\''].into_iter().find(|quote| self.eat(*quote)) else {
            return Ok(None);
        };
        let mut units = Vec::new();
        while let Some((plain, rest)) = self
            .rest
            .find([quote, '\\'])
            .map(|end| self.rest.split_at(end))
        {
            units.extend(plain.encode_utf16());
            self.rest = &rest[1..];
            if rest.starts_with(quote) {
                return Ok(Some(
                    String::from_utf16_lossy(&units).replace('\0', "\u{fffd}"),
                ));
            }
            match self.escape() {
                Some(unit) => units.push(unit),
                None => return self.expected("an escape sequence"),
            }
        }
        self.expected("a string with a closing quote")
    }

    /// Reads what follows a backslash, as a UTF-16 code unit.
    fn escape(&mut self) -> Option<u16> {
        let (unit, length) = match self.rest.bytes().next()? {
            b'u' => (u16::from_str_radix(self.rest.get(1..5)?, 16).ok()?, 5),
            b'b' => (8, 1),
            b't' => (9, 1),
            b'n' => (10, 1),
            b'f' => (12, 1),
            b'r' => (13, 1),
            byte @ (b'"' | b'\'' | b'\\' | b'/') => (byte.into(), 1),
            _ => return None,
        };
        self.rest = &self.rest[length..];
        Some(unit)
    }

    fn word(&self) -> &'a str {
        let is_end = |c: char| !c.is_alphanumeric() && !matches!(c, '_' | '$' | '+' | '-' | '.');
        self.rest.split(is_end).next().unwrap_or_default()
    }

    fn eat(&mut self, symbol: char) -> bool {
        self.skip_space();
        let rest = self.rest.strip_prefix(symbol);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    fn skip_space(&mut self) {
        loop {
            self.rest = self.rest.trim_start();
            let end = match self.rest.as_bytes() {
                [b'/', b'/', ..] => "\n",
                [b'/', b'*', ..] => "*/",
                _ => return,
            };
            self.rest = self.rest[2..].split_once(end).unwrap_or_default().1;
        }
    }

    fn expected<T>(&self, what: &str) -> Result<T, ExpressionError> {
        let position = self.text.chars().count() - self.rest.chars().count() + 1;
        fail(format!(
            "the argument of `fromJSON` is not valid JSON: expected {what} at character {position}"
        ))
    }
}
