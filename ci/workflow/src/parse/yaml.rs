//! Turns the bytes of a file into a [`Node`], with the scalars of the YAML 1.2 core schema.

use std::collections::{HashMap, HashSet};

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252};
use granit_parser::{ErrorKind, Event, Marker, Parser, ScanError, Span, StrInput, Tag};
use serde::de::IgnoredAny;

use super::quote;
use crate::{Error, MAX_FILE_BYTES, Node, NodeKind, Position};

/// The deepest nesting of sequences and mappings.
const MAX_DEPTH: usize = 50;
/// The most nodes of a file, counting the copies that anchors and aliases make.
const MAX_NODES: usize = 100_000;
/// The most text of a file, counting the same copies.
const MAX_TEXT_BYTES: usize = 4 << 20;
/// The most comments that may lack the space before `#`. YAML requires the space, but GitHub does not.
const MAX_UNSEPARATED_COMMENTS: usize = 16;

/// Reads the only document of a file. The keys of its mappings are all text.
pub(super) fn read(content: &[u8]) -> Result<Node, Error> {
    if content.len() > MAX_FILE_BYTES {
        let message = format!("the file is larger than {} KiB", MAX_FILE_BYTES >> 10);
        return Err(Error::new(Position::default(), message));
    }
    let mut text = decode(content);
    let mut repairs = 0;
    loop {
        let error = match Reader::new(&text).document() {
            Ok(node) => return Ok(node),
            Err(Fault::Content(error)) => return Err(error),
            Err(Fault::Syntax(error)) => error,
        };
        match text.char_indices().nth(error.marker().index()) {
            Some((offset, '#'))
                if *error.kind() == ErrorKind::CommentNotSeparated
                    && repairs < MAX_UNSEPARATED_COMMENTS =>
            {
                text.insert(offset, ' ');
                repairs += 1;
            }
            _ => return Err(syntax_error(&text, &error)),
        }
    }
}

fn syntax_error(text: &str, error: &ScanError) -> Error {
    let position = position(error.marker());
    // The parser blames the value before a line that is indented with a tab.
    if *error.kind() == ErrorKind::TabInPlainScalar {
        let mut later = (1..).zip(text.lines()).skip(error.marker().line());
        if let Some((line, _)) =
            later.find(|(_, text)| text.trim_start_matches(' ').starts_with('\t'))
        {
            let message = "invalid YAML: indent with spaces, not tabs";
            return Error::new(Position { line, column: 1 }, message);
        }
    }
    Error::new(position, format!("invalid YAML: {}", error.info()))
}

fn decode(content: &[u8]) -> String {
    let encoding: &Encoding = match content {
        [0, 1..=255, ..] => UTF_16BE,
        [1..=255, 0, ..] => UTF_16LE,
        _ if str::from_utf8(content).is_ok() => UTF_8,
        _ => WINDOWS_1252,
    };
    // A byte order mark overrides the guess.
    let (text, _, _) = encoding.decode(content);
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    if serde_json::from_str::<IgnoredAny>(&text).is_err() {
        return text;
    }
    // Runners receive JSON, whose strings may hold characters that YAML must escape.
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '\x7f'..='\u{9f}' | '\u{feff}' | '\u{fffe}' | '\u{ffff}' => {
                escaped.push_str(&format!("\\u{:04x}", u32::from(c)));
            }
            _ => escaped.push(c),
        }
    }
    escaped
}

fn position(marker: &Marker) -> Position {
    Position {
        line: marker.line() as u32,
        column: marker.col() as u32 + 1,
    }
}

enum Fault {
    Syntax(ScanError),
    Content(Error),
}

fn fault<T>(position: Position, message: impl Into<String>) -> Result<T, Fault> {
    Err(Fault::Content(Error::new(position, message)))
}

struct Reader<'a> {
    parser: Parser<'a, StrInput<'a>>,
    anchors: HashMap<usize, Node>,
    size: Size,
}

impl<'a> Reader<'a> {
    fn new(text: &'a str) -> Self {
        Self {
            parser: Parser::new_from_str(text),
            anchors: HashMap::new(),
            size: Size::default(),
        }
    }

    fn document(&mut self) -> Result<Node, Fault> {
        let Some(root) = self.node(0, None)? else {
            return fault(Position::default(), "the file is empty");
        };
        while let Some(next) = self.node(0, None)? {
            if !next.is_null() {
                return fault(next.position, "a file may hold only one YAML document");
            }
        }
        Ok(root)
    }

    /// Returns the event that starts the next node, or nothing at the end of a collection or the file.
    fn start(&mut self) -> Result<Option<(Event<'a>, Span)>, Fault> {
        for next in &mut self.parser {
            match next.map_err(Fault::Syntax)? {
                (Event::SequenceEnd { .. } | Event::MappingEnd { .. }, _) => break,
                (event, span) if event.is_node() => return Ok(Some((event, span))),
                _ => {}
            }
        }
        Ok(None)
    }

    /// Reads the next node inside `depth` collections. `key` is the position of its key, if it has one.
    fn node(&mut self, depth: usize, key: Option<Position>) -> Result<Option<Node>, Fault> {
        let Some((event, span)) = self.start()? else {
            return Ok(None);
        };
        let mut position = position(&span.start);
        if let Some(tag) = event.tag().filter(|tag| tag.core_suffix().is_none()) {
            let tag = quote(&tag.original());
            let advice = "put a value that starts with `!` in quotes";
            return fault(position, format!("unknown YAML tag {tag}; {advice}"));
        }
        let kind = if let Some(id) = event.alias_id() {
            let Some(node) = self.anchors.get(&id) else {
                return fault(position, "an alias cannot be inside its own anchor");
            };
            self.size.add_copy(node, depth, position)?;
            return Ok(Some(node.clone()));
        } else if let Some((text, style)) = event.scalar() {
            if style.is_literal() || style.is_folded() {
                position = key.unwrap_or(position);
            }
            self.size.add(text.len(), depth, position)?;
            scalar(text, style.is_plain(), event.tag()).or_else(|why| fault(position, why))?
        } else {
            self.size.add(0, depth + 1, position)?;
            match event {
                Event::MappingStart { .. } => self.mapping(depth + 1)?,
                _ => self.sequence(depth + 1)?,
            }
        };
        let node = Node { position, kind };
        if let Some(id) = event.anchor_id() {
            self.size.add_copy(&node, depth, position)?;
            self.anchors.insert(id, node.clone());
        }
        Ok(Some(node))
    }

    fn sequence(&mut self, depth: usize) -> Result<NodeKind, Fault> {
        let mut items = Vec::new();
        while let Some(item) = self.node(depth, None)? {
            items.push(item);
        }
        Ok(NodeKind::Sequence(items))
    }

    fn mapping(&mut self, depth: usize) -> Result<NodeKind, Fault> {
        let (mut entries, mut names) = (Vec::new(), HashSet::new());
        while let Some(mut key) = self.node(depth, None)? {
            if matches!(key.kind, NodeKind::Sequence(_) | NodeKind::Mapping(_)) {
                let message = "a key must be text; an expression starts with `${{`";
                return fault(key.position, message);
            }
            let name = key.to_value().to_text();
            if name == "<<" {
                let message = "merge keys (`<<`) are not supported; use an alias for a whole value";
                return fault(key.position, message);
            }
            if !names.insert(name.to_lowercase()) {
                let message = format!("the key {} is already defined", quote(&name));
                return fault(key.position, message);
            }
            key.kind = NodeKind::Text(name);
            let value = self.node(depth, Some(key.position))?;
            entries.push((key, value.unwrap_or_default()));
        }
        Ok(NodeKind::Mapping(entries))
    }
}

/// The size of all that has been read.
#[derive(Default)]
struct Size {
    nodes: usize,
    bytes: usize,
}

impl Size {
    fn add(&mut self, bytes: usize, depth: usize, position: Position) -> Result<(), Fault> {
        self.nodes += 1;
        self.bytes += bytes;
        let excess = if depth > MAX_DEPTH {
            format!("{MAX_DEPTH} levels of nesting")
        } else if self.nodes > MAX_NODES {
            format!("{MAX_NODES} values")
        } else if self.bytes > MAX_TEXT_BYTES {
            format!("{} MiB of text", MAX_TEXT_BYTES >> 20)
        } else {
            return Ok(());
        };
        let message = format!("the file has more than {excess} once its aliases are expanded");
        fault(position, message)
    }

    fn add_copy(&mut self, node: &Node, depth: usize, position: Position) -> Result<(), Fault> {
        let children: Vec<&Node> = match &node.kind {
            NodeKind::Sequence(items) => items.iter().collect(),
            NodeKind::Mapping(entries) => entries.iter().flat_map(|(k, v)| [k, v]).collect(),
            _ => return self.add(node.as_str().len(), depth, position),
        };
        self.add(0, depth + 1, position)?;
        let mut children = children.into_iter();
        children.try_for_each(|child| self.add_copy(child, depth + 1, position))
    }
}

fn scalar(text: &str, is_plain: bool, tag: Option<&Tag>) -> Result<NodeKind, String> {
    if text.contains('\0') {
        return Err("text cannot contain the character NUL".to_owned());
    }
    let tag = tag.and_then(Tag::core_suffix);
    let kind = match text {
        _ if !is_plain || tag == Some("str") => NodeKind::Text(text.to_owned()),
        "" | "~" | "null" | "Null" | "NULL" => NodeKind::Null,
        "true" | "True" | "TRUE" => NodeKind::Bool(true),
        "false" | "False" | "FALSE" => NodeKind::Bool(false),
        _ => number(text).map_or_else(|| NodeKind::Text(text.to_owned()), NodeKind::Number),
    };
    match (tag, &kind) {
        (None | Some("str"), _)
        | (Some("null"), NodeKind::Null)
        | (Some("bool"), NodeKind::Bool(_))
        | (Some("float"), NodeKind::Number(_)) => Ok(kind),
        (Some("int"), NodeKind::Number(_)) if !text.contains('.') => Ok(kind),
        (Some(tag), _) => Err(format!("{} does not fit the tag `!!{tag}`", quote(text))),
    }
}

fn number(text: &str) -> Option<f64> {
    for (prefix, radix) in [("0x", 16), ("0o", 8)] {
        if let Some(digits) = text.strip_prefix(prefix).filter(|d| !d.starts_with('+')) {
            return u64::from_str_radix(digits, radix).ok().map(|n| n as f64);
        }
    }
    match text.strip_prefix(['+', '-']).unwrap_or(text) {
        ".inf" | ".Inf" | ".INF" if text.starts_with('-') => Some(f64::NEG_INFINITY),
        ".inf" | ".Inf" | ".INF" => Some(f64::INFINITY),
        ".nan" | ".NaN" | ".NAN" if text.starts_with('.') => Some(f64::NAN),
        // Rust would also read words such as `inf`.
        digits if digits.starts_with(|c: char| c.is_ascii_digit() || c == '.') => text.parse().ok(),
        _ => None,
    }
}
