//! Reading a compressed XML list that is too large for a tree, one element at a time.

use std::io::{self, BufRead, BufReader, Cursor, Read};

use quick_xml::escape::unescape;
use quick_xml::events::{BytesStart, Event};
use registry_common::parse::decompress;
use registry_protocol::{Error, OrInvalid, Result};

/// The deepest nesting.
const MAX_DEPTH: usize = 16;

/// The largest child of the root, which describes one package.
const MAX_CHILD_BYTES: u64 = 64 << 20;

/// A reader that replaces what is not UTF-8. Lists have such bytes from the descriptions of old packages.
struct Lossy<R> {
    input: R,
    decoded: Cursor<Vec<u8>>,
}

impl<R: BufRead> Read for Lossy<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.decoded.fill_buf()?.is_empty() {
            let mut block = self.input.fill_buf()?.to_vec();
            self.input.consume(block.len());
            // A block must not end within a character.
            if block.last().is_some_and(|byte| !byte.is_ascii()) {
                let mut rest = self.input.by_ref().take(MAX_CHILD_BYTES);
                rest.read_until(b'>', &mut block)?;
            }
            self.decoded = Cursor::new(String::from_utf8_lossy(&block).into_owned().into_bytes());
        }
        self.decoded.read(buffer)
    }
}

/// An element without its children. Names have no namespace prefix.
pub(super) struct Element {
    pub(super) name: String,
    pub(super) text: String,
    attributes: Vec<(String, String)>,
}

impl Element {
    fn new(start: &BytesStart<'_>) -> Self {
        let mut attributes = start.attributes();
        attributes.with_checks(false);
        let attributes = attributes.map_while(Result::ok).filter_map(|it| {
            let value = unescape(&it.value).ok()?.into_owned();
            Some((it.key.as_ref().to_owned(), value))
        });
        Self {
            name: start.local_name().as_ref().to_owned(),
            text: String::new(),
            attributes: attributes.collect(),
        }
    }

    /// Returns an attribute, or `""`.
    pub(super) fn get(&self, name: &str) -> &str {
        let found = self.attributes.iter().find(|it| it.0 == name);
        found.map_or("", |(_, value)| value)
    }

    /// Returns a numeric attribute, or 0.
    pub(super) fn number(&self, name: &str) -> u64 {
        self.get(name).parse().unwrap_or(0)
    }
}

/// Calls `visit` with the name of its parent at the end of each element below the root. The text
/// may have `limit` bytes, and `what` names it in errors.
pub(super) fn scan(
    what: &str,
    bytes: &[u8],
    limit: u64,
    mut visit: impl FnMut(&str, Element) -> Result<()>,
) -> Result<()> {
    let invalid = format!("{what} is not valid XML, or one of its entries is too large");
    let text = Lossy {
        input: BufReader::new(decompress(bytes)?),
        decoded: Cursor::default(),
    };
    let input = BufReader::new(text).take(MAX_CHILD_BYTES);
    let mut reader = quick_xml::Reader::from_reader(input);
    reader.config_mut().expand_empty_elements = true;
    let (mut open, mut buffer) = (Vec::<Element>::new(), Vec::new());
    while reader.buffer_position() <= limit {
        buffer.clear();
        let mut text = String::new();
        match reader.read_event_into(&mut buffer).or_invalid(&invalid)? {
            Event::Start(start) if open.len() < MAX_DEPTH => open.push(Element::new(&start)),
            Event::End(_) => {
                let (Some(element), Some(parent)) = (open.pop(), open.last()) else {
                    return Ok(());
                };
                visit(&parent.name, element)?;
                if open.len() == 1 {
                    reader.get_mut().set_limit(MAX_CHILD_BYTES);
                }
            }
            Event::Text(part) => text.push_str(&part),
            Event::CData(part) => text.push_str(&part),
            Event::GeneralRef(name) => {
                let reference = format!("&{};", &*name);
                text = unescape(&reference).unwrap_or_default().into_owned();
            }
            Event::Start(_) | Event::DocType(_) | Event::Eof => {
                return Err(Error::invalid(invalid));
            }
            _ => {}
        }
        if let [_, _, .., element] = &mut open[..] {
            element.text += &text;
        }
    }
    Err(Error::too_large(what, limit))
}
