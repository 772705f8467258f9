//! Bullet, enumerated, definition, field and option lists.

use super::lines::{after_marker, aligned_body, body, dedent, indent, indented, line_at};
use super::{Parsed, Parser};
use crate::tree::{Node, compact, is_compact};

const BULLETS: [&str; 6] = ["*", "+", "-", "•", "‣", "⁃"];

#[rustfmt::skip]
const ROMAN_DIGITS: [(&str, u32); 13] = [
    ("m", 1000), ("cm", 900), ("d", 500), ("cd", 400), ("c", 100), ("xc", 90), ("l", 50),
    ("xl", 40), ("x", 10), ("ix", 9), ("v", 5), ("iv", 4), ("i", 1),
];

/// The longest label of an enumerated item, in bytes.
const MAX_LABEL_BYTES: usize = 15;

/// The marker of an item in an enumerated list.
#[derive(Clone, Copy)]
struct Enumerator<'a> {
    /// The characters before and after the label.
    format: (bool, char),
    /// The sequence as HTML names it: `1`, `a`, `A`, `i` or `I`.
    sequence: char,
    /// The number; `None` for `#`.
    number: Option<u32>,
    text: &'a str,
}

impl<'a> Enumerator<'a> {
    /// Reads a marker. `expected` is the sequence of the list, which decides what `i` or `v` means.
    fn read(line: &'a str, expected: Option<char>) -> Option<Self> {
        let rest = line.strip_prefix('(').unwrap_or(line);
        let is_label = |byte: &u8| byte.is_ascii_alphanumeric() || *byte == b'#';
        let length = rest.bytes().take(MAX_LABEL_BYTES).take_while(is_label);
        let (label, rest) = rest.split_at(length.count());
        let format = (line.starts_with('('), rest.chars().next()?);
        if !matches!(format, (_, ')') | (false, '.')) {
            return None;
        }
        let text = after_marker(&rest[1..], "")?;
        let is_upper = label.bytes().all(|byte| byte.is_ascii_uppercase());
        let case = |lower: char, upper: char| if is_upper { upper } else { lower };
        let prefers_roman = match expected {
            Some(sequence) => matches!(sequence, 'i' | 'I'),
            None => matches!(label, "i" | "I"),
        };
        let (sequence, number) = match label.as_bytes() {
            b"#" => (expected.unwrap_or('1'), None),
            [b'0'..=b'9', ..] => ('1', Some(label.parse().ok()?)),
            [letter] if !prefers_roman => {
                let number = letter.to_ascii_lowercase() - b'a' + 1;
                (case('a', 'A'), Some(u32::from(number)))
            }
            _ if is_upper => ('I', Some(roman(&label.to_ascii_lowercase())?)),
            _ => ('i', Some(roman(label)?)),
        };
        Some(Self {
            format,
            sequence,
            number,
            text,
        })
    }

    /// Reads the marker of the item that follows this one.
    fn next<'b>(&self, line: &'b str) -> Option<Enumerator<'b>> {
        let next = Enumerator::read(line, Some(self.sequence))?;
        let follows = match (self.number, next.number) {
            (_, None) => true,
            (number, next) => number.and_then(|number| number.checked_add(1)) == next,
        };
        (follows && (next.format, next.sequence) == (self.format, self.sequence)).then_some(next)
    }

    /// Returns whether this begins an item, and not a sentence such as "A. Smith wrote".
    fn begins_item(&self, next_line: &str) -> bool {
        next_line.is_empty() || indent(next_line) > 0 || self.next(next_line).is_some()
    }
}

fn roman(mut numeral: &str) -> Option<u32> {
    let mut number = 0;
    for (digit, value) in ROMAN_DIGITS {
        while let Some(rest) = numeral.strip_prefix(digit) {
            (numeral, number) = (rest, number + value);
        }
    }
    (numeral.is_empty() && number > 0).then_some(number)
}

/// Splits `:name: text` into the name and the text.
pub(super) fn field(line: &str) -> Option<(&str, &str)> {
    let rest = line.strip_prefix(':')?;
    if rest.starts_with([':', ' ']) {
        return None;
    }
    let mut characters = rest.char_indices();
    while let Some((at, found)) = characters.next() {
        match found {
            '\\' => drop(characters.next()),
            ':' if rest[at + 1..].starts_with('`') => return None,
            ':' => {
                if let Some(text) = after_marker(&rest[at..], ":") {
                    return (!rest[..at].ends_with(' ')).then_some((&rest[..at], text));
                }
            }
            _ => {}
        }
    }
    None
}

/// Splits `-a FILE, --all  text` into the options and the text.
fn options(line: &str) -> Option<(&str, &str)> {
    if !line.starts_with(['-', '+', '/']) {
        return None;
    }
    let (options, text) = line.split_once("  ").unwrap_or((line, ""));
    let is_word = |text: &str| {
        let is_valid = |found: char| found.is_ascii_alphanumeric() || "_-".contains(found);
        text.starts_with(|first: char| first.is_ascii_alphanumeric()) && text.chars().all(is_valid)
    };
    let is_option = |option: &str| {
        let (name, argument) = option.split_once([' ', '=']).unwrap_or((option, "none"));
        let name = name
            .strip_prefix("--")
            .or(name.strip_prefix(['-', '+', '/']));
        name.is_some_and(is_word)
            && (is_word(argument) || (argument.starts_with('<') && argument.ends_with('>')))
    };
    let mut all = options.split(", ");
    all.all(is_option).then_some((options, text.trim_start()))
}

fn list(tag: &'static str, items: Vec<Vec<Node>>) -> Node {
    let is_tight = items.iter().all(|item| is_compact(item));
    let item = |body| Node::element("li", if is_tight { compact(body) } else { body });
    Node::element(tag, items.into_iter().map(item).collect())
}

fn row(heading: Vec<Node>, body: Vec<Node>) -> Node {
    let heading = Node::element("th", heading).with("scope", "row");
    let cells = [
        heading.with("align", "left"),
        Node::element("td", compact(body)),
    ];
    Node::element("tr", cells.into())
}

fn rows_as_table(rows: Vec<Node>, count: usize) -> Option<Parsed> {
    let table = Node::element("table", vec![Node::element("tbody", rows)]);
    (count > 0).then(|| (vec![table], count))
}

/// Returns whether a line is a term: text that its definition follows, and no other markup.
fn is_term(lines: &[&str]) -> bool {
    let line = line_at(lines, 0);
    let mut markers = BULLETS.iter().chain(&["..", "__", "|", ">>>"]);
    !line.is_empty()
        && indent(line_at(lines, 1)) > 0
        && !markers.any(|marker| after_marker(line, marker).is_some())
        && field(line).is_none()
        && options(line).is_none()
        && Enumerator::read(line, None).is_none()
        && !line.bytes().all(|byte| byte.is_ascii_punctuation())
}

impl Parser {
    pub(super) fn bullet_list(&mut self, lines: &[&str]) -> Option<Parsed> {
        let mut bullets = BULLETS.into_iter();
        let bullet = bullets.find(|bullet| after_marker(lines[0], bullet).is_some())?;
        let (mut count, mut items) = (0, Vec::new());
        while let Some(text) = after_marker(line_at(lines, count), bullet) {
            let item = aligned_body(&lines[count..], text);
            count += item.len();
            items.push(self.blocks(&item));
        }
        Some((vec![list("ul", items)], count))
    }

    pub(super) fn enumerated_list(&mut self, lines: &[&str]) -> Option<Parsed> {
        let first = Enumerator::read(lines[0], None)?;
        let (mut next, mut count, mut items) = (Some(first), 0, Vec::new());
        while let Some(marker) = next.filter(|it| it.begins_item(line_at(lines, count + 1))) {
            let item = aligned_body(&lines[count..], marker.text);
            count += item.len();
            items.push(self.blocks(&item));
            next = marker.next(line_at(lines, count));
        }
        let mut list = list("ol", items);
        if first.sequence != '1' {
            list = list.with("type", first.sequence);
        }
        if let Some(start) = first.number.filter(|start| *start != 1) {
            list = list.with("start", start.to_string());
        }
        (count > 0).then(|| (vec![list], count))
    }

    pub(super) fn field_list(&mut self, lines: &[&str]) -> Option<Parsed> {
        let (mut count, mut rows) = (0, Vec::new());
        while let Some((name, text)) = field(line_at(lines, count)) {
            let item = body(&lines[count..], text);
            count += item.len();
            // Sphinx reads these fields, and shows nothing.
            if !matches!(name, "orphan" | "nosearch" | "tocdepth") {
                rows.push(row(self.inline(name), self.blocks(&item)));
            }
        }
        match rows.is_empty() && count > 0 {
            true => Some((rows, count)),
            false => rows_as_table(rows, count),
        }
    }

    pub(super) fn option_list(&mut self, lines: &[&str]) -> Option<Parsed> {
        let (mut count, mut rows) = (0, Vec::new());
        while let Some((names, text)) = options(line_at(lines, count)) {
            let item = body(&lines[count..], text);
            if item.iter().all(|line| line.is_empty()) {
                break;
            }
            count += item.len();
            rows.push(row(vec![Node::leaf("code", names)], self.blocks(&item)));
        }
        rows_as_table(rows, count)
    }

    pub(super) fn definition_list(&mut self, lines: &[&str]) -> Option<Parsed> {
        let (mut count, mut items) = (0, Vec::new());
        while is_term(&lines[count..]) {
            let definition = dedent(indented(&lines[count + 1..], 1));
            items.push(Node::element("dt", self.inline(lines[count])));
            items.push(Node::element("dd", compact(self.blocks(&definition))));
            count += 1 + definition.len();
        }
        (count > 0).then(|| (vec![Node::element("dl", items)], count))
    }
}
