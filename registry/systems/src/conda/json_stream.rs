//! Reading a JSON document of any size through a window of fixed size.

use std::io::Read;

use registry_protocol::{Error, OrInvalid, Result};
use serde::Deserialize;
use serde::de::IgnoredAny;

/// The size up to which a single value always fits in the window.
const MAX_VALUE_BYTES: usize = 1 << 20;

/// The largest document.
const MAX_DOCUMENT_BYTES: u64 = 4 << 30;

/// The deepest nesting of a value that is skipped.
const MAX_DEPTH: usize = 32;

const INVALID: &str = "its repodata.json is invalid";

pub(super) struct JsonStream<'a> {
    input: Box<dyn Read + 'a>,
    window: Vec<u8>,
    position: usize,
    total: u64,
    has_ended: bool,
}

impl<'a> JsonStream<'a> {
    pub(super) fn new(input: Box<dyn Read + 'a>) -> Result<Self> {
        let mut stream = Self {
            input,
            window: Vec::new(),
            position: 0,
            total: 0,
            has_ended: false,
        };
        stream.fill()?;
        if stream.window.starts_with(b"\xef\xbb\xbf") {
            stream.position = 3;
        }
        Ok(stream)
    }

    fn fill(&mut self) -> Result<()> {
        if self.has_ended || self.window.len() - self.position >= MAX_VALUE_BYTES {
            return Ok(());
        }
        self.window.drain(..std::mem::take(&mut self.position));
        let read = (&mut self.input)
            .take(2 * MAX_VALUE_BYTES as u64)
            .read_to_end(&mut self.window);
        let read = read.or_invalid("its repodata.json cannot be decompressed")?;
        self.has_ended = read == 0;
        self.total += read as u64;
        match self.total > MAX_DOCUMENT_BYTES {
            true => Err(Error::too_large("its repodata.json", MAX_DOCUMENT_BYTES)),
            false => Ok(()),
        }
    }

    /// Skips white space and returns the next byte.
    pub(super) fn peek(&mut self) -> Result<Option<u8>> {
        loop {
            self.fill()?;
            match self.window.get(self.position) {
                Some(byte) if byte.is_ascii_whitespace() => self.position += 1,
                next => return Ok(next.copied()),
            }
        }
    }

    fn accept(&mut self, byte: u8) -> Result<bool> {
        let is_next = self.peek()? == Some(byte);
        self.position += usize::from(is_next);
        Ok(is_next)
    }

    fn require(&mut self, byte: u8) -> Result<()> {
        match self.accept(byte)? {
            true => Ok(()),
            false => Err(Error::invalid(format!(
                "{INVALID}: expected '{}'",
                char::from(byte)
            ))),
        }
    }

    /// Reads the next value, and returns it with its text.
    pub(super) fn value<'s, T: Deserialize<'s>>(&'s mut self) -> Result<(T, &'s str)> {
        self.peek()?;
        let rest = &self.window[self.position..];
        let mut values = serde_json::Deserializer::from_slice(rest).into_iter();
        let value = values.next().or_invalid(INVALID)?.or_invalid(INVALID)?;
        self.position += values.byte_offset();
        Ok((
            value,
            str::from_utf8(&rest[..values.byte_offset()]).or_invalid(INVALID)?,
        ))
    }

    fn sequence(
        &mut self,
        [open, close]: [u8; 2],
        item: &mut dyn FnMut(&mut Self) -> Result<()>,
    ) -> Result<()> {
        self.require(open)?;
        if self.accept(close)? {
            return Ok(());
        }
        loop {
            item(self)?;
            if !self.accept(b',')? {
                return self.require(close);
            }
        }
    }

    /// Reads an object. `member` gets each key, and must read or skip its value.
    pub(super) fn object(
        &mut self,
        member: &mut dyn FnMut(&mut Self, &str) -> Result<()>,
    ) -> Result<()> {
        self.sequence(*b"{}", &mut |stream| {
            let (key, _) = stream.value::<String>()?;
            stream.require(b':')?;
            member(stream, &key)
        })
    }

    /// Skips a value of any size that is nested `depth` levels deep.
    pub(super) fn skip(&mut self, depth: usize) -> Result<()> {
        match self.peek()? {
            _ if depth > MAX_DEPTH => Err(Error::invalid(format!(
                "{INVALID}: it has more than {MAX_DEPTH} levels"
            ))),
            Some(b'{') => self.object(&mut |stream, _| stream.skip(depth + 1)),
            Some(b'[') => self.sequence(*b"[]", &mut |stream| stream.skip(depth + 1)),
            _ => self.value::<IgnoredAny>().map(drop),
        }
    }
}
