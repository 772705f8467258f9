//! JSON, YAML, TOML, XML and indented text as one kind of tree, whose nodes know their lines.

use quick_xml::events::Event as Xml;
use scan_core::TextFile;
use serde_json::Value;

use super::Parsed;

/// The deepest nesting.
const MAX_DEPTH: usize = 64;
/// The most nodes of a file.
const MAX_NODES: usize = 1_000_000;

static ABSENT: Node = Node::new(String::new(), 0);

/// A value with the key under which its parent has it. An absent one is empty and has line 0.
pub(super) struct Node {
    pub(super) key: String,
    pub(super) text: String,
    pub(super) line: u32,
    pub(super) children: Vec<Node>,
}

impl Node {
    const fn new(key: String, line: u32) -> Self {
        Self {
            key,
            text: String::new(),
            line,
            children: Vec::new(),
        }
    }

    /// Returns the first child with a key.
    pub(super) fn get(&self, key: &str) -> &Self {
        self.children
            .iter()
            .find(|it| it.key == key)
            .unwrap_or(&ABSENT)
    }

    /// Returns whether a child has a key.
    pub(super) fn has(&self, key: &str) -> bool {
        self.get(key).line > 0
    }

    /// Returns the text of the first child with a key.
    pub(super) fn text(&self, key: &str) -> &str {
        self.get(key).text.trim()
    }

    /// Returns the children of the children with these keys.
    pub(super) fn below<'a>(&'a self, keys: &'a [&str]) -> impl Iterator<Item = &'a Self> {
        keys.iter().flat_map(|key| &self.get(key).children)
    }
}

#[derive(Default)]
struct Builder {
    /// The unfinished nodes, each with whether keys and values alternate in it.
    open: Vec<(Node, bool)>,
    /// The key of the next value.
    key: Option<String>,
    documents: Vec<Node>,
    count: usize,
}

impl Builder {
    fn open(&mut self, line: u32, is_map: bool) -> Parsed<&mut Node> {
        self.count += 1;
        let depth = self.open.len();
        if depth == MAX_DEPTH || self.count > MAX_NODES {
            return Err(format!("more than {MAX_DEPTH} levels or {MAX_NODES} values").into());
        }
        self.open
            .push((Node::new(self.key.take().unwrap_or_default(), line), is_map));
        Ok(&mut self.open[depth].0)
    }

    fn close(&mut self) {
        let node = self.open.pop().map(|(node, _)| node);
        match self.open.last_mut() {
            Some((parent, _)) => parent.children.extend(node),
            None => self.documents.extend(node),
        }
    }

    fn scalar(&mut self, line: u32, text: &str) -> Parsed<()> {
        if self.key.is_none() && self.open.last().is_some_and(|(_, is_map)| *is_map) {
            self.key = Some(text.to_owned());
        } else {
            self.open(line, false)?.text = text.to_owned();
            self.close();
        }
        Ok(())
    }

    /// Returns the last document.
    fn finish(mut self) -> Parsed<Node> {
        let document = self.documents.pop().filter(|_| self.open.is_empty());
        document.ok_or_else(|| "the file is empty or cut off".into())
    }
}

pub(super) fn json(file: &TextFile) -> Parsed<Node> {
    serde_json::from_str::<serde::de::IgnoredAny>(file.text())?;
    let (bytes, mut tree, mut offset) = (file.text().as_bytes(), Builder::default(), 0);
    while let Some(&byte) = bytes.get(offset) {
        match byte {
            b'{' | b'[' => _ = tree.open(file.line_at(offset), byte == b'{')?,
            b'}' | b']' => tree.close(),
            b',' | b':' | ..=b' ' => {}
            _ => {
                let mut values = serde_json::Deserializer::from_slice(&bytes[offset..]).into_iter();
                let text = match values.next().transpose()? {
                    Some(Value::String(text)) => text,
                    Some(Value::Null) | None => String::new(),
                    Some(other) => other.to_string(),
                };
                tree.scalar(file.line_at(offset), &text)?;
                offset += values.byte_offset().saturating_sub(1);
            }
        }
        offset += 1;
    }
    tree.finish()
}

/// Reads JSON with comments and trailing commas.
pub(super) fn jsonc(file: &TextFile) -> Parsed<Node> {
    let (mut plain, mut rest, mut comma) = (String::new(), file.text(), None);
    while let Some(next) = rest.chars().next() {
        let mut is_escaped = true;
        let length = match next {
            '"' => rest
                .find(|it| {
                    let is_end = it == '"' && !is_escaped;
                    is_escaped = it == '\\' && !is_escaped;
                    is_end
                })
                .map(|at| at + 1),
            '/' if rest.starts_with("//") => rest.find('\n'),
            '/' if rest.starts_with("/*") => rest.find("*/").map(|at| at + 2),
            _ => Some(next.len_utf8()),
        };
        let token;
        (token, rest) = rest.split_at(length.unwrap_or(rest.len()));
        if next == '/' && token.len() > 1 {
            plain.extend(token.matches('\n'));
            continue;
        } else if let ('}' | ']', Some(at)) = (next, comma) {
            plain.remove(at);
        }
        if !next.is_whitespace() {
            comma = (next == ',').then_some(plain.len());
        }
        plain.push_str(token);
    }
    json(&TextFile::new(&file.path, &plain))
}

/// Reads TOML. Values other than strings are empty.
pub(super) fn toml(file: &TextFile) -> Parsed<Node> {
    use toml_edit::{Document, Item, Value};
    fn add(tree: &mut Builder, file: &TextFile, item: Item) -> Parsed<()> {
        let line = file.line_at(item.span().map_or(0, |it| it.start));
        tree.open(line, false)?.text = item.as_str().unwrap_or_default().to_owned();
        match item.into_table() {
            Ok(table) => {
                for (key, value) in table {
                    tree.key = Some(key.to_string());
                    add(tree, file, value)?;
                }
            }
            Err(Item::Value(Value::Array(all))) => all
                .into_iter()
                .try_for_each(|it| add(tree, file, Item::Value(it)))?,
            Err(Item::ArrayOfTables(all)) => all
                .into_iter()
                .try_for_each(|it| add(tree, file, Item::Table(it)))?,
            Err(_) => {}
        }
        tree.close();
        Ok(())
    }
    let document = Document::parse(file.text()).map_err(|error| {
        let line = file.line_at(error.span().map_or(0, |span| span.start));
        format!("line {line}: {}", error.message())
    })?;
    let mut tree = Builder::default();
    add(&mut tree, file, document.as_item().clone())?;
    tree.finish()
}

/// Reads YAML. An alias is empty.
pub(super) fn yaml(file: &TextFile) -> Parsed<Node> {
    use granit_parser::{Event, Parser};
    let mut tree = Builder::default();
    for next in Parser::new_from_str(file.text()) {
        let (event, span) = next.map_err(|error| error.to_string())?;
        let line = span.start.line() as u32;
        match event {
            Event::MappingStart { .. } => _ = tree.open(line, true)?,
            Event::SequenceStart { .. } => _ = tree.open(line, false)?,
            Event::MappingEnd { .. } | Event::SequenceEnd { .. } => tree.close(),
            _ if event.is_node() => tree.scalar(line, event.scalar().map_or("", |it| it.0))?,
            _ => {}
        }
    }
    tree.finish()
}

/// Reads XML. Attributes are children, and entities are left out.
pub(super) fn xml(file: &TextFile) -> Parsed<Node> {
    let (mut reader, mut tree) = (quick_xml::Reader::from_str(file.text()), Builder::default());
    reader.config_mut().expand_empty_elements = true;
    loop {
        let line = file.line_at(reader.buffer_position() as usize);
        match reader
            .read_event()
            .map_err(|error| format!("line {line}: {error}"))?
        {
            Xml::Start(element) => {
                tree.open(line, false)?.key = element.local_name().as_ref().to_owned();
                for attribute in element.attributes().with_checks(false) {
                    let attribute = attribute?;
                    tree.key = Some(attribute.key.as_ref().to_owned());
                    tree.scalar(line, &attribute.value)?;
                }
            }
            Xml::Text(content) => {
                if let Some((node, _)) = tree.open.last_mut() {
                    node.text.push_str(&content);
                }
            }
            Xml::CData(content) => {
                if let Some((node, _)) = tree.open.last_mut() {
                    node.text.push_str(&content);
                }
            }
            Xml::End(_) => tree.close(),
            Xml::Eof => return tree.finish(),
            _ => {}
        }
    }
}

/// Reads lines that belong to the last less indented one. A line's first word is its key.
pub(super) fn indented(file: &TextFile) -> Parsed<Node> {
    let (mut tree, mut indents) = (Builder::default(), Vec::new());
    tree.open(1, false)?;
    let lines = (1..).zip(file.text().lines());
    for (number, line) in
        lines.filter(|(_, line)| !line.trim().is_empty() && !line.starts_with('#'))
    {
        let indent = line.len() - line.trim_start().len();
        while indents.pop_if(|open| *open >= indent).is_some() {
            tree.close();
        }
        indents.push(indent);
        let (key, text) = line.trim().split_once(' ').unwrap_or((line.trim(), ""));
        let node = tree.open(number, false)?;
        node.key = key.trim_matches(['"', ':']).to_owned();
        node.text = text.trim_matches(['"', '(', ')']).to_owned();
    }
    (0..=indents.len()).for_each(|_| tree.close());
    tree.finish()
}
